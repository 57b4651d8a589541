genai-objects := genai_match.o genai_prices.o genai_rates.o genai_reader.o genai_schedule.o
tollgate-y += cli_catalog.o cli_update.o list_fetch.o provider_lists.o $(genai-objects)
test-y += genai_prices_test
genai_prices_test-y := $(genai-objects)
