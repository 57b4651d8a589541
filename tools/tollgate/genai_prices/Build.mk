genai-objects := genai_prices.o match.o rates.o reader.o schedule.o
tollgate-y += $(genai-objects)
test-y += genai_prices_test
genai_prices_test-y := $(genai-objects)

$B/fuzz/genai_prices_fuzz: $(addprefix $B/tools/tollgate/genai_prices/,$(genai-objects))
