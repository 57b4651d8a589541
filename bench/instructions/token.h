/* A token of 762 bytes that is valid until the year 2100, and its issuer's public key. */
#ifndef BENCH_INSTRUCTIONS_TOKEN_H
#define BENCH_INSTRUCTIONS_TOKEN_H

#define TOKEN_SUBJECT "7f3c1e52-9b64-4d0a-8c2f-5a1d6e90b437"
#define TOKEN                                                                                                          \
	"eyJhbGciOiJSUzI1NiIsImtpZCI6Im9uZSIsInR5cCI6ImF0K2p3dCJ9.eyJpc3MiOiJodHRwczovL2lkLmV4YW1wbGUiLCJhdWQ"         \
	"iOiJ0b2xsZ2F0ZSIsInN1YiI6IjdmM2MxZTUyLTliNjQtNGQwYS04YzJmLTVhMWQ2ZTkwYjQzNyIsImV4cCI6NDEwMjQ0NDgwMCw"         \
	"iaWF0IjoxNzY3MjI1NjAwLCJqdGkiOiJjMGE4MDEyZS00NGQxLTRiN2UtOWYzNS0wZDZiMmE3YzgxZTkiLCJjbGllbnRfaWQiOiJ"         \
	"hZ2VudCIsInNjb3BlIjoib3BlbmlkIHByb2ZpbGUgZW1haWwiLCJncm91cHMiOlsiZW5naW5lZXJpbmciXSwiZW1haWwiOiJhbm5"         \
	"AZXhhbXBsZS5vcmcifQ.ZiB_tiVmH5-SqcUUMvRy5wBu-W08b1EqHGufLgDqbqu0n0kqAixJ0qjrUk6aMgYYHpzrU07IZRqwRpgw"         \
	"SKoFE_kWeAh_Mi4TXSt2nLzGjJSKXfv4ViJTzbDR74rGry4OVs7Pg0tBhf2XTiw54W8gh0LLDJbHNpR8BW41NF2SX-jv0uK6ypL2"         \
	"S-nZlaKjBg1sweBujcoEI47P1kaTcQ5lM2XKgbh43PH8UwXasY2ZcLPM9dNOC7Xpyty1Sd1PJkjWahpNm1_sXWgEFTtRAejD9rfv"         \
	"p87VSSD4pWF6uS7HQQCgtbHvSYwwCUkpe5gCkSLs14WthfX9sXPUr4idYvPk6A"
#define TOKEN_MODULUS                                                                                                  \
	"q4TzShueBzcMYf70MEc91Y9NlucfETUB_eI7_zPJbaTqYzGEgPmuI2DcS1GIvoi4yb1LaekTOBQvDnWFgP56R1jrb_6AHD8F4w-4"         \
	"U9TNxMZKV7HnCX5hOyobrUI8rE3Q3i9q9_QlbVBYXqO2FAE3g8IdehWojnGdoJSeyNtg0x8eEJDc_4C_IzKlUX2F7JkB6tHti_BX"         \
	"RBmnXGJ1fuhZhjwINyAQPEboXmyVeffWPiHbeTpfe5EW2Nshwq9jO8lJk2IvywzzvmmchPfpIcTDCDW1MrBW-q7T66mZ-TbZpEuF"         \
	"NqiPZLfjVSQ1F-psdaqXKhrXFMh-ZecEDiqvzhBoqw"
#define TOKEN_KEYS "{\"keys\":[{\"kty\":\"RSA\",\"kid\":\"one\",\"e\":\"AQAB\",\"n\":\"" TOKEN_MODULUS "\"}]}"

#endif
