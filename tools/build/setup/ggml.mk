# Compiles ggml's CPU backend into one object, ggml.o. It runs in DEPS/ggml-VERSION.

include $(dir $(lastword $(MAKEFILE_LIST)))compilers.mk

# What route/content/semantic/bert.c calls. All else is dropped or made local: the linker could otherwise give the whole
# program this object's copy of a C++ template, which needs AVX2.
exported := $(addprefix ggml_,init free reset set_no_alloc new_tensor_2d view_3d permute cont cont_2d get_rows \
	add_inplace mul_inplace mul_mat custom_4d norm_inplace gelu_inplace soft_max_ext_inplace new_graph_custom build_forward_expand \
	graph_compute_with_ctx)

# bert.c asks the processor for these instructions before its first call.
ifneq ($(x86_64),)
architecture := x86
processor := -mavx2 -mfma -mf16c
else
architecture := arm
endif

# The encoder spends no time in the second list, which compiles much faster without optimisation.
optimised := ggml $(addprefix ggml-cpu/,ops llamafile/sgemm binary-ops ggml-cpu vec arch/$(architecture)/quants)
plain := ggml-quants ggml-threading $(addprefix ggml-cpu/,quants traits unary-ops tiled/tiled tiled/tiled-kernel)
objects := $(patsubst %,src/%.o,$(optimised) $(plain)) src/backend.o

flags := -w -pthread -ffunction-sections -fdata-sections $(processor) -Iinclude -Isrc -Isrc/ggml-cpu \
	-D_GNU_SOURCE -DNDEBUG -DGGML_USE_LLAMAFILE
$(optimised:%=src/%.o): flags += -O3

# The trial link fails if a newer ggml needs a source that is not listed. The gateway is then built without the encoder.
ggml.o: $(objects)
	$(CROSS_COMPILE)ld -r --gc-sections --force-group-allocation $(exported:%=--require-defined=%) $^ -o draft.o
	$(CROSS_COMPILE)objcopy --strip-unneeded $(exported:%=--keep-global-symbol=%) draft.o
	$(library_cc) -shared -Wl,--no-undefined draft.o $(cxx_runtime) -lm -o trial.so
	mv draft.o $@

%.o: %.c
	$(library_cc) $(flags) -c $< -o $@

%.o: %.cpp
	$(library_cxx) -std=c++17 $(flags) $(if $(CROSS_COMPILE),,-fno-gnu-unique) -c $< -o $@

# It has the name of a C source.
src/backend.o: src/ggml-cpu/ggml-cpu.cpp
	$(library_cxx) -std=c++17 $(flags) $(if $(CROSS_COMPILE),,-fno-gnu-unique) -c $< -o $@

.DELETE_ON_ERROR:
