#include "textflag.h"

// func load(ranges []Range)
TEXT ·load(SB), NOSPLIT, $0-24
	MOVQ ranges_base+0(FP), SI
	MOVQ ranges_len+8(FP), CX

next:
	DECQ CX
	JLT  done
	MOVQ (SI), AX
	ADDQ $8, SI
	MOVQ AX, BX
	ANDQ $63, BX
	JEQ  next

line:
	PREFETCHT0 (AX)
	ADDQ       $64, AX
	DECQ       BX
	JGT        line
	JMP        next

done:
	RET
