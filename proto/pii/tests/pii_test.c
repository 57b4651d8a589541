/* What is found, and that a stream finds the same under every cut and in every form of escapes. */
#include "core/rand.h"
#include "proto/pii/stream.h"
#include "proto/pii/tests/samples.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <cmocka.h>

#define RANDOM "a1B2c3D4e5F6g7H8i9J0kLmNoPqRsTuV"
#define LONG RANDOM RANDOM RANDOM
#define SHORT "q7Rw2Xk9Lm4Tz8Vb"
#define UUID "3f9a1c7e-52b8-4d06-9e41-b7c20a85d3f6"
#define BEGIN "-----BEGIN X PRIVATE KEY-----"
#define END "-----END X PRIVATE KEY-----"
#define LINE RANDOM RANDOM
#define ROW(separator, cell)                                                                                           \
	"\"Example, Ann, of a firm whose name is too long for any word to be nearby\"" separator cell separator        \
	"20250101\n"

enum { SEED = 1, TEXT_BYTES = 8192, TOKEN_BYTES = 4, ESCAPE_BYTES = 16 };

static struct sample samples[SAMPLES_MAX];
static size_t sample_count;
static struct pii_scanner scanner;
static struct arena_pool pool;
static struct pii_rules rules;
static size_t pieces_holding[TEXT_BYTES]; /* so many bytes */

static void print_release(const struct pii_release *release, struct text *out)
{
	size_t at = release->from;

	for (size_t i = 0; i < release->found.count; i++) {
		const struct pii_match *match = &release->found.matches[i];

		text_add(out, slice_of(release->bytes + at, match->begin - at));
		if (!match->continues) {
			text_char(out, '#');
			text_u64(out, match->kind);
		}
		at = match->end;
	}
	text_add(out, slice_of(release->bytes + at, release->found.decided - at));
}

/* Matches become # and their kind's number. */
static const char *hide_whole(const char *text, char memory[static TEXT_BYTES])
{
	struct text out = text_over(memory, TEXT_BYTES);
	struct pii_release release = {.bytes = text};

	assert_int_equal(
		pii_find(&scanner, &rules, (struct pii_text){.bytes = slice_of_string(text)}, &release.found), 0);
	print_release(&release, &out);
	text_char(&out, '\0');
	return memory;
}

static void expect_in_pieces(const char *text, size_t first_bytes, size_t next_bytes, const char *expected)
{
	char memory[TEXT_BYTES];
	struct text out = text_over(memory, sizeof(memory));
	struct pii_stream stream = {0};
	struct pii_release release;
	struct arena arena;

	arena_init(&arena, &pool, 1 << 20);
	for (size_t size = strnlen(text, first_bytes);; text += size, size = strnlen(text, next_bytes)) {
		assert_int_equal(
			pii_stream_add(&stream, &arena, &scanner, &rules, slice_of(text, size), !size, &release), 0);
		print_release(&release, &out);
		if (!size)
			break;
		pieces_holding[stream.window.size - stream.decided]++;
	}
	arena_fini(&arena);
	text_char(&out, '\0');
	assert_string_equal(memory, expected);
}

/* Every n-th character, and every line end, is escaped behind `backslashes`. */
static void escape(const char *text, unsigned every, const char *backslashes, char *out)
{
	for (unsigned i = 0; *text; i++) {
		size_t size = text_utf8_bytes(text, strlen(text));
		unsigned code = (unsigned char)*text & (size == 1 ? 0x7f : 0x7f >> size);

		for (size_t k = 1; k < size; k++)
			code = code << 6 | (text[k] & 0x3f);
		if (i % every == 0)
			out += snprintf(out, ESCAPE_BYTES, i % 2 ? "%su%04x" : "%su%04X", backslashes, code);
		else if (code == '\n' || code == '/')
			out += snprintf(out, ESCAPE_BYTES, "%s%c", backslashes, code == '/' ? '/' : 'n');
		else
			out += snprintf(out, ESCAPE_BYTES, "%.*s", (int)size, text);
		text += size;
	}
}

static void expect_in_every_form(const char *text, const char *expected)
{
	char escaped[TEXT_BYTES], hidden[TEXT_BYTES], plain[TEXT_BYTES];

	assert_string_equal(hide_whole(text, hidden), expected);
	expect_in_pieces(text, 1, 1, expected);
	for (size_t cut = 1; text[cut]; cut++)
		expect_in_pieces(text, cut, TEXT_BYTES, expected);
	for (unsigned every = 1; every <= 3; every++) {
		escape(text, every, every == 3 ? "\\\\" : "\\", escaped);
		expect_in_pieces(escaped, 1, 1, hide_whole(escaped, hidden));
		plain[pii_unescape(slice_of_string(hidden), plain)] = '\0';
		assert_string_equal(plain, expected);
	}
}

static void test_precision_and_recall(void **)
{
	struct kind_score scores[PII_KIND_CUSTOM] = {0};
	struct pii_found found;

	rules = (struct pii_rules){.kinds = DEFAULT_KINDS};
	for (const struct sample *sample = samples; sample < samples + sample_count; sample++) {
		assert_int_equal(
			pii_find(&scanner, &rules, (struct pii_text){.bytes = slice_of_string(sample->text)}, &found),
			0);
		samples_score(&found, &sample->label, sample->label_count, scores);
	}
	for (const struct kind_score *score = scores; score < scores + PII_KIND_IBAN; score++) {
		assert_true(score->labelled >= 100);
		assert_true(score->right * 100 >= score->found * 97);
		assert_true(score->covered * 100 >= score->labelled * 95);
	}
}

static void test_no_cut_and_no_escape_leaks(void **)
{
	char hidden[TEXT_BYTES];

	rules = (struct pii_rules){.kinds = PII_BUILT_IN};
	for (size_t i = 0; i < sample_count; i++)
		expect_in_every_form(samples[i].text, hide_whole(samples[i].text, hidden));
}

static void test_edges_and_rare_kinds(void **)
{
	static const char *const cases[][2] = {
		{"Pay to DE89 3704 0044 0532 0130 00 or gb82west12345698765432.", "Pay to #5 or #5."},
		{"Not DE88 3704 0044 0532 0130 00 nor DE893704004405320130001"},
		{"From 192.0.2.1:80, [2001:db8::1] and fe80::1ff:fe23.", "From #6:80, [#6] and #6."},
		{"Not 127.0.0.1, 1.2.3.256, 1.2.3.4.5, version 1.2.3.4 or dead::beef"},
		{"mac:00:00:5e:00:53:01 and 00-00-5E-00-53-AF", "mac:#7 and #7"},
		{"The fingerprint is 00:00:5e:00:53:01:aa:bb at 10:20:30"},
		{"Two: 4111 1111 1111 1111 5555 5555 5555 4444", "Two: #3 #3"},
		{"Not card 4111 1111 1111 1112, nor +999 1234 5678, nor phone 4155550132"},
		{"Call 415-555-0132 415-555-0133", "Call #1 #1"},
		{"See ann@example.org.pdf, or ann@example.org.mp3", "See #0.pdf, or #0.mp3"},
		{BEGIN "\nAAAAAAAAAAAAAAAAAAAA\nIs it cut?", BEGIN "\n#4\nIs it cut?"},
		{"a " PII_SEALED_MARK LONG "+/==>, but not " PII_SEALED_MARK "a b>",
			"a #8, but not " PII_SEALED_MARK "a b>"},
		{"&lt;EMAIL_1&gt; or <API_KEY_1>, but not &lt;b&gt;", "#8 or #8, but not &lt;b&gt;"},
		{"a<<EMAIL_12>>, but not <EMAIL_> or <H1>", "a<#8>, but not <EMAIL_> or <H1>"},
	};

	rules = (struct pii_rules){.kinds = PII_BUILT_IN | 1 << PII_KIND_PLACEHOLDER};
	for (size_t i = 0; i < countof(cases); i++)
		expect_in_every_form(cases[i][0], cases[i][1] ? cases[i][1] : cases[i][0]);
}

/* Each is a text and what is left of it; NULL: all. */
static void expect_cases(const char *const cases[][2], size_t count)
{
	rules = (struct pii_rules){.kinds = DEFAULT_KINDS};
	for (size_t i = 0; i < count; i++)
		expect_in_every_form(cases[i][0], cases[i][1] ? cases[i][1] : cases[i][0]);
}

static void test_only_the_lines_of_a_private_key_are_values(void **)
{
	static const char *const cases[][2] = {
		{" 9\t" BEGIN "\n10\t" LINE "\n11\t1234\n12\t" END, " 9\t" BEGIN "\n10\t#4\n11\t#4\n12\t" END},
		{"10: " BEGIN "\r\n11: " LINE "\r\n12: abcd\r\n13: " END,
			"10: " BEGIN "\r\n11: #4\r\n12: #4\r\n13: " END},
		{"10 | " BEGIN "\n11 | " LINE "\n12 | " END, "10 | " BEGIN "\n11 | #4\n12 | " END},
		{"k.pem-10-" BEGIN "\nk.pem-11-" LINE "\nk.pem-12-" END,
			"k.pem-10-" BEGIN "\nk.pem-11-#4\nk.pem-12-" END},
		{BEGIN "\n+/" LINE "\n+abc\n" END, BEGIN "\n#4\n#4\n" END},
		{"+" BEGIN "\n+" LINE "\n++/" LINE "\n++abc\n+=Xk9L\n+" END, "+" BEGIN "\n+#4\n+#4\n+#4\n+#4\n+" END},
		{" " BEGIN "\n-" LINE "\n-Qq==\n+" LINE "\n+Rr==\n " END, " " BEGIN "\n-#4\n-#4\n+#4\n+#4\n " END},
		{"b'" BEGIN "'\nb'" LINE "'\nsb.add(\"abcd\")\necho '" END,
			"b'" BEGIN "'\nb'#4'\nsb.add(\"#4\")\necho '" END},
		{BEGIN " " LINE " abcd " END " " LINE, BEGIN " #4 #4 " END " " LINE},
		{BEGIN LINE END, BEGIN "#4" END},
		{"\"" BEGIN "\n" LINE "\" +\n\"ab\ncd\" +\n\"" LINE, "\"" BEGIN "\n#4\" +\n\"#4\n#4\" +\n\"#4"},
		{BEGIN "\nProc-Type: 4,ENCRYPTED\nComment: ann@example.org\n\n" LINE "\nab==\n=Xk9L\n" END,
			BEGIN "\nProc-Type: 4,ENCRYPTED\nComment: #0\n\n#4\n#4\n#4\n" END},
		{"DB_PASSWORD=" BEGIN "\n" LINE, "DB_PASSWORD=#4 X PRIVATE KEY-----\n#4"},
		{"-----BEGIN CERTIFICATE-----\n" LINE "\n" END "\n" LINE},
		{BEGIN " a b c d e f g h i j k l m n o p " LINE},
	};

	expect_cases(cases, countof(cases));
}

static void test_passwords_in_urls(void **)
{
	static const char *const cases[][2] = {
		{"DB=postgres://admin:" SHORT "@db:5432/app", "DB=postgres://admin:#4@db:5432/app"},
		{"Open redis://:hunter@10.0.0.7:6379/0 now", "Open redis://:#4@10.0.0.7:6379/0 now"},
		{"'amqps://app:!p@s:s%40w@mq.example.com'", "'amqps://app:#4@mq.example.com'"},
		{"https://ci:" LONG "@git.example.com/a.git", "https://ci:#4@git.example.com/a.git"},
		{"smtp://ann@example.org:tulips@mail.example.org", "smtp://#0:#4@mail.example.org"},
		{"See http://localhost:8080/a@b or http://[::1]:80?to=a@b"},
		{"https://user:password@example.com, mysql://root:${DB_PASS}@db.example.com"},
		{"postgres://app:app@db.example.com and ftp://a:****@example.com or x://u:{pw}@host"},
		{"{\"url\":\"http://host:8080\",\"by\":\"ann@example.org\"}",
			"{\"url\":\"http://host:8080\",\"by\":\"#0\"}"},
	};

	expect_cases(cases, countof(cases));
}

static void test_secrets_by_their_names_in_the_usual_formats(void **)
{
	static const char *const names[] = {"DB_PASSWORD", "smtpPasswd", "db.pass", "MYSQL_PWD", "CI_JOB_TOKEN",
		"token", "botToken", "ENCRYPTION_KEY", "signing-key", "JWT_SECRET", "SECRET_KEY_BASE"};
	static const char *const formats[][3] = {{"export ", "=", "\nA=1"}, {"", "='", "'"}, {"  ", ": ", " # mine"},
		{"{\"", "\": \"", "\"}"}, {"", "        = \"", "\""}, {"", " := `", "`"}, {"['", "' => '", "'];"},
		{"<", ">", "</a>"}, {"ENV ", " ", "\n"}, {"run --", " ", " -v"}, {"Host=db;", "=", ";Port=1"},
		{"- name: ", "\n          value: ", "\n"}, {"<add key=\"", "\" value=\"", "\"/>"},
		{"define('", "', '", "');"}, {"GET /a?", "=", "&b=1"}, {"", ": str = \"", "\""},
		{"", " = \"\"\"", "\"\"\""}};
	char text[256], expected[256];

	rules = (struct pii_rules){.kinds = DEFAULT_KINDS};
	for (size_t n = 0; n < countof(names); n++) {
		for (size_t f = 0; f < countof(formats); f++) {
			const char *const *parts = formats[f];

			snprintf(text, sizeof(text), "%s%s%s" SHORT "%s", parts[0], names[n], parts[1], parts[2]);
			snprintf(expected, sizeof(expected), "%s%s%s#4%s", parts[0], names[n], parts[1], parts[2]);
			expect_in_every_form(text, expected);
		}
	}
}

static void test_keys_that_resemble_code(void **)
{
	static const char *const cases[][2] = {
		{"apikey: sb_secret_" RANDOM, "apikey: #4"},
		{"user-secrets set \"Mail:ApiKey\" \"" RANDOM "\"", "user-secrets set \"Mail:ApiKey\" \"#4\""},
		{"Authorization: Bearer live_token_" RANDOM " is sent", "Authorization: Bearer #4 is sent"},
	};

	expect_cases(cases, countof(cases));
}

static void test_a_key_in_parts_is_hidden_whole(void **)
{
	static const char *const values[] = {"1234567890:" RANDOM, "base64:" RANDOM "=", "42|" RANDOM, SHORT ":" RANDOM,
		RANDOM ":tulip", "AKIA2E0A8F3B244C9986:" RANDOM, "sk-" RANDOM "|" SHORT, "ann@example.org:" RANDOM,
		"4111111111111111|" RANDOM, "v1," SHORT ",eu;" RANDOM "==", RANDOM ",prod",
		"a:b:" SHORT ":c:" LONG ":d"};
	static const char *const formats[][2] = {{"BOT_TOKEN=", "\nA=1"}, {"APP_KEY='", "'"}, {"api_key: ", " # mine"},
		{"{\"secret\":\"", "\",\"a\":1}"}, {"<token>", "</token>"}, {"run --token ", " -v"},
		{"GET /a?token=", "&b=1"}, {"Authorization: Bearer ", ". Why?"}, {"f(token=", ").go()"}};
	char text[512], expected[256];

	rules = (struct pii_rules){.kinds = DEFAULT_KINDS};
	for (size_t v = 0; v < countof(values); v++) {
		for (size_t f = 0; f < countof(formats); f++) {
			snprintf(text, sizeof(text), "%s%s%s", formats[f][0], values[v], formats[f][1]);
			snprintf(expected, sizeof(expected), "%s#4%s", formats[f][0], formats[f][1]);
			expect_in_every_form(text, expected);
		}
	}
}

static void test_a_key_in_parts_ends_where_something_else_begins(void **)
{
	static const char *const cases[][2] = {
		{"{\"token\":\"" RANDOM " (prod)\"}", "{\"token\":\"#4\"}"},
		{"{\"auth\":\"Basic " RANDOM "\"}", "{\"auth\":\"#4\"}"},
		{"token=\"" RANDOM ":a has no closing quote\nat all", "token=\"#4 has no closing quote\nat all"},
		{"token=" RANDOM ",4111 1111 1111 1111", "token=#4,#3"},
		{"token=" RANDOM "|card=4111 1111 1111 1111", "token=#4|card=#3"},
		{"token=" RANDOM ",+1 415 555 0132", "token=#4,#1"},
		{"token=1:" RANDOM "/+1 415 555 0132", "token=#4/#1"},
		{"token=\"1:" RANDOM " of 415-555-0132, ann@example.org\"", "token=\"#4 #1, #0\""},
		{"token=" RANDOM ",redis://:hunter22@db", "token=#4,redis://:#4@db"},
		{"token=" RANDOM "&amp;b=1", "token=#4&amp;b=1"},
		{"secret=" LONG "/.a==b c", "secret=#4 c"},
		{"https://x-access-token:" RANDOM "@example.com/a.git", "https://x-access-token:#4@example.com/a.git"},
	};

	expect_cases(cases, countof(cases));
}

static void test_references_are_no_keys_in_parts(void **)
{
	static const char *const cases[][2] = {
		{"key: https://host/" UUID " api_key: https://host/" UUID},
		{"cache_key=order:" UUID " lock_key=order:" UUID},
		{"api_key=account:" UUID, "api_key=#4"},
		{"key = \"ssh-ed25519 AAAA" RANDOM "\" deploy_key = \"ssh-ed25519 AAAA" RANDOM "\""},
		{"KMS_KEY=arn:aws:kms:eu-west-1:1:key/" UUID " image_key=sha256:" RANDOM},
		{"GET /a?token=none&id=" RANDOM " and token=null,trace:" RANDOM},
		{"secret: crypto::X25519SharedSecretV2Bytes, private_key: None|ed25519.Ed25519PrivateKey"},
	};

	expect_cases(cases, countof(cases));
}

static void test_the_middle_of_a_number_needs_a_word_to_be_a_card(void **)
{
	static const char *const cases[][2] = {
		{"Parcel 9400 5018 0000 0009 1234"},
		{"Pay to DE12 1001 6759 0000 0000 77"},
		{"Card 9400 5018 0000 0009 1234", "Card 9400 #3 1234"},
		{"Use 5018 0000 0009 1228 or 2500 5018 0000 0009", "Use #3 1228 or 2500 #3"},
		{"Paid 2500 5018 0000 0009 12/28", "Paid 2500 #3 12/28"},
		{"Paid 2500 4111 1111 1111 1111 1228 0150", "Paid 2500 #3 1228 0150"},
		{"Paid 2500 6759 0000 0000 0000 1228", "Paid 2500 #3 1228"},
		{"Paid 2500 3782 822463 10005 1228", "Paid 2500 #3 1228"},
	};

	expect_cases(cases, countof(cases));
}

static void test_passwords_need_not_be_random(void **)
{
	static const char *const cases[][2] = {
		{"PGPASSWORD=tulipfield psql -h db", "PGPASSWORD=#4 psql -h db"},
		{"connect(host, password=\"Summer2024!\")", "connect(host, password=\"#4\")"},
		{"password: hunter22, and so on", "password: #4, and so on"},
		{"My password is Tr0ub4dor&3.", "My password is #4."},
		{"ADMIN_PASSWORD=#p(a;s)s$1! # old", "ADMIN_PASSWORD=#4 # old"},
		{"passphrase = 'correct horse 4 battery'", "passphrase = '#4'"},
		{"SECRET_KEY = 'django-insecure-k3$x!9q(z7@w2#v8^m1&b5*n'", "SECRET_KEY = '#4'"},
	};

	expect_cases(cases, countof(cases));
}

static void test_a_quote_counts_in_json_within_json(void **)
{
	static const char text[] = "PASS=\\\\\\\"hunter22\\\\\\\"", expected[] = "PASS=\\\\\\\"#4\\\\\\\"";

	rules = (struct pii_rules){.kinds = DEFAULT_KINDS};
	expect_in_pieces(text, TEXT_BYTES, TEXT_BYTES, expected);
	expect_in_pieces(text, 1, 1, expected);
}

static void test_code_has_no_secrets(void **)
{
	static const char *const cases[][2] = {
		{"def sign(private_key: ed25519.Ed25519PrivateKey, secret: X25519SharedSecretV2Bytes):"},
		{"access_token = oauth2Client.getV2AccessTokenFor3rdParty()"},
		{"#define sk_CMS_RevocationInfoChoice_new_null() sk_IPAddressOrRange_set_cmp_func"},
		{"login(password=args.password2, pwd=read_pw1(), passwd=new_pw_1)"},
		{"password: Optional[str] = None; password: Uint8Array; password = sha256hex;"},
		{"DB_PASSWORD=${DB_PASSWORD} A_PASS=$SECRET1 B_PASS={{ vault_pw1 }} C_PASS=<fill-in-1>"},
		{"DB_PASSWORD=changeme PWD=/home/ann1/src OLDPWD=/tmp/a1b2c3 BYPASS=always1"},
		{"{\"password\": \"Enter your password\", \"pass\": \"required\", \"pwd\": \"Must have 8 letters\"}"},
		{"login(password=\"\",user1=\"ann\")"},
		{"The password is required. Its password is case-sensitive."},
		{"PUBLIC_KEY=" RANDOM " cacheKey: " RANDOM " {\"key\": \"" RANDOM "\"}"},
		{"nextPageToken=" RANDOM " continuation_token: " RANDOM " monkey=" RANDOM},
	};

	expect_cases(cases, countof(cases));
}

static void test_code_has_no_addresses(void **)
{
	static const char *const cases[][2] = {
		{"this@Outer.items.size, super@Base.go, return@forEach.also"},
		{"y = x@self.weight + a@np.linalg.inv(b) + q@keys.transpose(1) + v@w.toDense"},
		{"npm i widget@2.0.0-rc.next mod@v1.2.3-beta.one lib@1.x-dev.latest"},
		{"ssh -p 22 -i ~/.ssh/id deploy@build.example.com uptime"},
		{"scp -r a.txt root@db1.example.com:backups; rsync -a me@nas.example.org:/srv ."},
		{"git clone ssh://hg@code.example.org/repo, or sftp ann@files.example.org"},
		{"ssh-keygen -t ed25519 -C ann@example.org", "ssh-keygen -t ed25519 -C #0"},
		{"Give ssh access to ann@example.org: she asked", "Give ssh access to #0: she asked"},
		{"ssh -v host mail ann@example.org", "ssh -v host mail #0"},
		{"return@example.com, li@163.com and ann@example.org(Ann)", "#0, #0 and #0(Ann)"},
	};

	expect_cases(cases, countof(cases));
}

static void test_phones_by_form_field_and_column(void **)
{
	static const char *const cases[][2] = {
		{"Ann Example\nSales\n(415) 555-0132 or 415.555.0133", "Ann Example\nSales\n#1 or #1"},
		{"Not 123-456-7890, 415-155-0132, part 415-555-0132 or AB-415-555-0132"},
		{"{\"mobile\": \"4155550132\", \"phoneNumber\":4155550133}",
			"{\"mobile\": \"#1\", \"phoneNumber\":#1}"},
		{"phone_id=4155550132 and iphone: 4155550132 and phone: 1234"},
		{"id,Work phone,total\n" ROW(",", "030 231251") ROW(",", "07700900123") ROW(",", "\"06 39 98 12 34\""),
			"id,Work phone,total\n" ROW(",", "#1") ROW(",", "#1") ROW(",", "\"#1\"")},
		{"| id | Tel. |\n|---|---|\n|" ROW(" | ", "030 231251") "|" ROW(" | ", "030 231252"),
			"| id | Tel. |\n|---|---|\n|" ROW(" | ", "#1") "|" ROW(" | ", "#1")},
		{"  1\tid;fax\r\n  2\t" ROW(";", "030 231251") "  3\t" ROW(";", "030 231252") "\n" ROW(
			 ";", "030 231253"),
			"  1\tid;fax\r\n  2\t" ROW(";", "#1") "  3\t" ROW(";", "#1") "\n" ROW(";", "030 231253")},
		{"id\tphone id\n" ROW("\t", "4155550132") ROW("\t", "4155550133")},
		{"x = f(id, phone, total)\n" ROW(", ", "4155550132")},
	};

	expect_cases(cases, countof(cases));
}

static void test_custom_patterns(void **)
{
	static const char *const expressions[] = {"\\bE\\d{4}\\b", "org now", "x+"};
	char text[TEXT_BYTES] = "E1234 E12345 ann@example.org now, ";
	struct pattern_problem problem;
	struct config_memory memory;

	config_memory_init(&memory, SIZE_MAX);
	rules = (struct pii_rules){.kinds = DEFAULT_KINDS, .custom_count = 1};
	rules.custom[0] = patterns_compile(expressions, 2, PATTERNS_SPANS, &memory, &problem);
	expect_in_every_form(text, "#9 E12345 #0, ");
	expect_in_every_form("sk-" LONG "org now, sk-" LONG " E1234", "#4, #4 #9");
	expect_in_every_form(BEGIN "\n" LINE "\nE1234 ab==\n" END "\n" LINE, BEGIN "\n#4\n#4 #4\n" END "\n" LINE);
	rules.custom[rules.custom_count++] = patterns_compile(expressions + 2, 1, PATTERNS_SPANS, &memory, &problem);
	memset(text + strlen(text), 'x', 600);
	expect_in_every_form(text, "#9 E12345 #0, #9");
	config_memory_fini(&memory);
}

/* The 99th percentile, of the samples that have no value of more than so many bytes. */
static size_t held_bytes_p99(size_t value_bytes_max)
{
	size_t pieces = 0, bytes = 0, texts = 0;
	char hidden[TEXT_BYTES];

	memset(pieces_holding, 0, sizeof(pieces_holding));
	for (const struct sample *sample = samples; sample < samples + sample_count; sample++) {
		if (sample->label_count && sample->label.end - sample->label.begin > value_bytes_max)
			continue;
		expect_in_pieces(sample->text, TOKEN_BYTES, TOKEN_BYTES, hide_whole(sample->text, hidden));
		pieces += (strlen(sample->text) + TOKEN_BYTES - 1) / TOKEN_BYTES;
		texts++;
	}
	for (size_t seen = pieces_holding[0]; seen * 100 < pieces * 99;)
		seen += pieces_holding[++bytes];
	print_message("held back in %zu texts: p99 %zu bytes\n", texts, bytes);
	return bytes;
}

static void test_little_is_held_back(void **)
{
	rules = (struct pii_rules){.kinds = PII_BUILT_IN};
	assert_in_range(held_bytes_p99(63), 1, 63);
	assert_in_range(held_bytes_p99(TEXT_BYTES), 1, 63);
}

static void test_a_long_key_is_not_held(void **)
{
	static const char *const cases[][2] = {
		{"sk-" LONG ".a sk-" LONG, "#4.a #4"},
		{"ya29." LONG "..a... So", "#4... So"},
		{"eyJhbGci" LONG ".a.b.", "#4."},
		{"eyJ" RANDOM ".eyJ" LONG ".a ann@example.org", "#4 #0"},
		{"secret=" LONG "/.a== b", "secret=#4 b"},
		{BEGIN "\n" LONG "\n" LONG "\na==\n" END "a", BEGIN "\n#4\n#4\n#4\n" END "a"},
		{BEGIN "\n" LONG "\nAsk ann@example.org", BEGIN "\n#4\nAsk #0"},
	};

	rules = (struct pii_rules){.kinds = PII_BUILT_IN};
	for (size_t i = 0; i < countof(cases); i++) {
		expect_in_every_form(cases[i][0], cases[i][1]);
		memset(pieces_holding, 0, sizeof(pieces_holding));
		expect_in_pieces(cases[i][0], 1, 1, cases[i][1]);
		assert_int_equal(pieces_holding[64], 0);
	}
}

static void test_a_key_with_a_doubtful_head_is_found(void **)
{
	rules = (struct pii_rules){.kinds = PII_BUILT_IN};
	expect_in_every_form("xoxp-"
			     "1234567890123456-1234567890123456-1234567890123456-" LONG "!",
		"#4!");
	expect_in_every_form("eyJ" LONG "..a!", "#4!");
	expect_in_every_form("eyJ" LONG ".a.", "eyJ" LONG ".a.");
}

/* In a stream the deciders run at every word. */
static void test_proposals_miss_nothing_among_numbers(void **)
{
	enum { ROUNDS = 20000, PIECES = 24 };
	static const char *const pieces[] = {" ", " ", "-", ".", ",", ":", "(", ")", "+", "/", "\n", "x", "\u00a0",
		"\"", "1", "44", "415", "555", "0132", "4111", "2025", "078-05-1120", "4111111111111111",
		"415-555-0132", "10.1.2.3", "@example.org", "phone", "call ", "card ", "order ", "name,phone\n",
		"password=", "token: ", SHORT, "the "};
	const struct pii_rules usual = rules;
	char text[TEXT_BYTES], proposed[TEXT_BYTES];
	struct rand rand;

	rand_seed(&rand, SEED);
	for (unsigned round = 0; round < ROUNDS; round++) {
		char *end = text;

		for (unsigned i = 0; i < PIECES; i++)
			end = stpcpy(end, pieces[rand_below(&rand, countof(pieces))]);
		rules = (struct pii_rules){.kinds = round % 2 ? DEFAULT_KINDS : PII_BUILT_IN};
		expect_in_pieces(text, TEXT_BYTES, TEXT_BYTES, hide_whole(text, proposed));
	}
	rules = usual;
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_precision_and_recall),
		cmocka_unit_test(test_no_cut_and_no_escape_leaks), cmocka_unit_test(test_edges_and_rare_kinds),
		cmocka_unit_test(test_passwords_in_urls), cmocka_unit_test(test_proposals_miss_nothing_among_numbers),
		cmocka_unit_test(test_only_the_lines_of_a_private_key_are_values),
		cmocka_unit_test(test_secrets_by_their_names_in_the_usual_formats),
		cmocka_unit_test(test_keys_that_resemble_code), cmocka_unit_test(test_passwords_need_not_be_random),
		cmocka_unit_test(test_a_key_in_parts_is_hidden_whole),
		cmocka_unit_test(test_a_key_in_parts_ends_where_something_else_begins),
		cmocka_unit_test(test_references_are_no_keys_in_parts),
		cmocka_unit_test(test_the_middle_of_a_number_needs_a_word_to_be_a_card),
		cmocka_unit_test(test_a_quote_counts_in_json_within_json), cmocka_unit_test(test_code_has_no_secrets),
		cmocka_unit_test(test_code_has_no_addresses), cmocka_unit_test(test_phones_by_form_field_and_column),
		cmocka_unit_test(test_custom_patterns), cmocka_unit_test(test_little_is_held_back),
		cmocka_unit_test(test_a_long_key_is_not_held),
		cmocka_unit_test(test_a_key_with_a_doubtful_head_is_found)};
	int failed;

	printf("seed %d\n", SEED);
	sample_count = samples_draw(SEED, samples);
	arena_pool_init(&pool, 4);
	failed = pii_prepare() ? cmocka_run_group_tests(tests, NULL, NULL) : 1;
	arena_pool_fini(&pool);
	pii_scanner_fini(&scanner);
	return failed;
}
