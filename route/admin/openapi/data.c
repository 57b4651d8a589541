/* The files of data/ as one string: see Build.mk. */
#include "route/admin/openapi/notation.h"

__asm__(".pushsection .rodata\n"
	".globl openapi_data\n"
	"openapi_data: .incbin \"" OPENAPI_DATA "\"\n"
	".byte 0\n"
	".popsection");
