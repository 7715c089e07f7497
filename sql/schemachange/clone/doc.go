// Package clone copies descriptors and data under new IDs. CREATE DATABASE ... TEMPLATE copies from the present, UNDROP TABLE from the
// past, and RESTORE from a backup. copy.go has the common steps.
package clone
