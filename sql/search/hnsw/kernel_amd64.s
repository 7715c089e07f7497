#include "textflag.h"

// SUM adds up a term for each pair of the CX elements at SI and DI, and leaves the result in X0. TERM(x, y, sum) adds the terms of
// the registers x and y to sum, and may change x. The loops take 32, 8 and 1 elements. The term of two zeros must be zero.
#define SUM(TERM) \
	VXORPS Y0, Y0, Y0; VXORPS Y1, Y1, Y1; VXORPS Y2, Y2, Y2; VXORPS Y3, Y3, Y3; \
by32: \
	CMPQ CX, $32; JLT by8; \
	VMOVUPS (SI), Y4; TERM(Y4, (DI), Y0); \
	VMOVUPS 32(SI), Y5; TERM(Y5, 32(DI), Y1); \
	VMOVUPS 64(SI), Y6; TERM(Y6, 64(DI), Y2); \
	VMOVUPS 96(SI), Y7; TERM(Y7, 96(DI), Y3); \
	ADDQ $128, SI; ADDQ $128, DI; SUBQ $32, CX; JMP by32; \
by8: \
	CMPQ CX, $8; JLT by1; \
	VMOVUPS (SI), Y4; TERM(Y4, (DI), Y0); \
	ADDQ $32, SI; ADDQ $32, DI; SUBQ $8, CX; JMP by8; \
by1: \
	TESTQ CX, CX; JEQ total; \
	VMOVSS (SI), X4; VMOVSS (DI), X5; TERM(Y4, Y5, Y1); \
	ADDQ $4, SI; ADDQ $4, DI; DECQ CX; JMP by1; \
total: \
	VADDPS Y1, Y0, Y0; VADDPS Y3, Y2, Y2; VADDPS Y2, Y0, Y0; \
	VEXTRACTF128 $1, Y0, X1; VADDPS X1, X0, X0; \
	VMOVHLPS X0, X0, X1; VADDPS X1, X0, X0; \
	VMOVSHDUP X0, X1; VADDSS X1, X0, X0; \
	VZEROUPPER

#define PRODUCT(x, y, sum) VFMADD231PS y, x, sum
#define SQUARE(x, y, sum) VSUBPS y, x, x; VFMADD231PS x, x, sum

// Y8 has all bits except the signs.
#define ABSOLUTE(x, y, sum) VSUBPS y, x, x; VANDPS Y8, x, x; VADDPS x, sum, sum

// func dotAVX(a, b []float32) float32
TEXT ·dotAVX(SB), NOSPLIT, $0-52
	MOVQ  a_base+0(FP), SI
	MOVQ  a_len+8(FP), CX
	MOVQ  b_base+24(FP), DI
	SUM(PRODUCT)
	MOVSS X0, ret+48(FP)
	RET

// func squaredDifferencesAVX(a, b []float32) float32
TEXT ·squaredDifferencesAVX(SB), NOSPLIT, $0-52
	MOVQ  a_base+0(FP), SI
	MOVQ  a_len+8(FP), CX
	MOVQ  b_base+24(FP), DI
	SUM(SQUARE)
	MOVSS X0, ret+48(FP)
	RET

// func absoluteDifferencesAVX(a, b []float32) float32
TEXT ·absoluteDifferencesAVX(SB), NOSPLIT, $0-52
	MOVQ     a_base+0(FP), SI
	MOVQ     a_len+8(FP), CX
	MOVQ     b_base+24(FP), DI
	VPCMPEQD Y8, Y8, Y8
	VPSRLD   $1, Y8, Y8
	SUM(ABSOLUTE)
	MOVSS    X0, ret+48(FP)
	RET

// func prefetch(v []float32)
TEXT ·prefetch(SB), NOSPLIT, $0-24
	MOVQ       v_base+0(FP), SI
	PREFETCHT0 (SI)
	PREFETCHT0 64(SI)
	PREFETCHT0 128(SI)
	PREFETCHT0 192(SI)
	RET
