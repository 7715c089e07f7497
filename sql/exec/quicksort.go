package exec

import (
	"math/bits"
	"slices"
)

// quicksort sorts s with the algorithm of Bentley and McIlroy ("Engineering a Sort Function", 1993). It chooses the same pivots
// as PostgreSQL, so equal elements get the same order as there. SQL does not define this order, but answers depend on it, for
// example those of window functions.
//
// offer may be nil. Otherwise it is called with parts that remain to be sorted. If it returns true, it sorts the part with
// quicksortPart, perhaps later.
func quicksort[E any](s []E, compare func(a, b E) int, offer func(part []E, depth int) bool) {
	quicksortPart(s, compare, 4*bits.Len(uint(len(s))), offer)
}

// quicksortPart sorts s. It divides s into elements that are smaller than a pivot, equal to it and greater. After depth
// divisions, it uses another algorithm, because the pivots are bad.
func quicksortPart[E any](s []E, compare func(a, b E) int, depth int, offer func([]E, int) bool) {
	median := func(a, b, c int) int {
		below := compare(s[a], s[b]) < 0
		switch order := compare(s[b], s[c]); {
		case below && order < 0, !below && order > 0:
			return b
		}
		if below == (compare(s[a], s[c]) < 0) {
			return c
		}
		return a
	}
	for len(s) >= 7 {
		if slices.IsSortedFunc(s, compare) {
			return
		}
		depth--
		if depth < 0 {
			slices.SortFunc(s, compare)
			return
		}
		last, mid := len(s)-1, len(s)/2
		if len(s) > 7 {
			first, end := 0, last
			if len(s) > 40 {
				d := len(s) / 8
				first, mid, end = median(0, d, 2*d), median(mid-d, mid, mid+d), median(last-2*d, last-d, last)
			}
			mid = median(first, mid, end)
		}
		s[0], s[mid] = s[mid], s[0]
		// s[:equalLow] and s[equalHigh+1:] are equal to the pivot. s[equalLow:low] is smaller, s[high+1:equalHigh+1] is greater.
		equalLow, low, high, equalHigh := 1, 1, last, last
		for {
			for ; low <= high; low++ {
				c := compare(s[low], s[0])
				if c > 0 {
					break
				}
				if c == 0 {
					s[equalLow], s[low] = s[low], s[equalLow]
					equalLow++
				}
			}
			for ; low <= high; high-- {
				c := compare(s[high], s[0])
				if c < 0 {
					break
				}
				if c == 0 {
					s[high], s[equalHigh] = s[equalHigh], s[high]
					equalHigh--
				}
			}
			if low > high {
				break
			}
			s[low], s[high] = s[high], s[low]
			low++
			high--
		}
		swapEnds(s[:low], min(equalLow, low-equalLow))
		swapEnds(s[low:], min(equalHigh-high, last-equalHigh))
		smaller, greater := s[:low-equalLow], s[len(s)-(equalHigh-high):]
		if len(smaller) > len(greater) {
			smaller, greater = greater, smaller
		}
		if offer == nil || !offer(smaller, depth) {
			quicksortPart(smaller, compare, depth, offer)
		}
		s = greater
	}
	for i := 1; i < len(s); i++ {
		for j := i; j > 0 && compare(s[j-1], s[j]) > 0; j-- {
			s[j-1], s[j] = s[j], s[j-1]
		}
	}
}

// swapEnds exchanges the first n elements with the last n. They do not overlap.
func swapEnds[E any](s []E, n int) {
	for i := range n {
		j := len(s) - n + i
		s[i], s[j] = s[j], s[i]
	}
}
