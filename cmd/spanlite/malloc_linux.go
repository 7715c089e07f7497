package main

/*
#include <malloc.h>

static void tune_malloc(int mapped_bytes_min, int mappings_max, int trim_bytes) {
#ifdef __GLIBC__
	mallopt(M_MMAP_THRESHOLD, mapped_bytes_min);
	mallopt(M_MMAP_MAX, mappings_max);
	mallopt(M_TRIM_THRESHOLD, trim_bytes);
#endif
}

static void trim_malloc(void) {
#ifdef __GLIBC__
	malloc_trim(0);
#endif
}
*/
import "C"

const (
	// mappedBytesMin is the size from which an allocation gets a mapping of its own. Blocks of ordinary rows are smaller.
	mappedBytesMin = 192 << 10
	// mappingsMax leaves most of the 65,530 mappings that Linux permits by default to the Go runtime.
	mappingsMax = 16 << 10
	// trimBytes is the free memory that each heap of glibc keeps at its end.
	trimBytes = 4 << 20
)

// tuneMalloc makes glibc return large blocks of Pebble's cache to the system when they are evicted. By default, glibc keeps them
// for the thread that has allocated them. With long values, such unused blocks took as much memory as the cache itself.
func tuneMalloc() { C.tune_malloc(mappedBytesMin, mappingsMax, trimBytes) }

// trimMalloc returns the free memory in glibc's heaps to the system. It accumulates when large blocks replace small ones.
func trimMalloc() { C.trim_malloc() }
