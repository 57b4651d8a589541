/*
 * What HTTP's two sides share: look-up of headers, reason phrases (RFC 9110 section 15), and the Date header's form
 * (IMF-fixdate, RFC 9110 section 5.6.7), made without the C library, whose gmtime_r() may read the zone file.
 */
#include "proto/http/http.h"

#include "core/civil.h"

struct phrase {
	unsigned status;
	struct slice text;
};

static const struct phrase phrases[] = {
	/* ordered by status */
	{100, SLICE_INIT("Continue")},
	{101, SLICE_INIT("Switching Protocols")},
	{200, SLICE_INIT("OK")},
	{201, SLICE_INIT("Created")},
	{202, SLICE_INIT("Accepted")},
	{204, SLICE_INIT("No Content")},
	{206, SLICE_INIT("Partial Content")},
	{301, SLICE_INIT("Moved Permanently")},
	{302, SLICE_INIT("Found")},
	{303, SLICE_INIT("See Other")},
	{304, SLICE_INIT("Not Modified")},
	{307, SLICE_INIT("Temporary Redirect")},
	{308, SLICE_INIT("Permanent Redirect")},
	{400, SLICE_INIT("Bad Request")},
	{401, SLICE_INIT("Unauthorized")},
	{402, SLICE_INIT("Payment Required")},
	{403, SLICE_INIT("Forbidden")},
	{404, SLICE_INIT("Not Found")},
	{405, SLICE_INIT("Method Not Allowed")},
	{406, SLICE_INIT("Not Acceptable")},
	{408, SLICE_INIT("Request Timeout")},
	{409, SLICE_INIT("Conflict")},
	{410, SLICE_INIT("Gone")},
	{411, SLICE_INIT("Length Required")},
	{412, SLICE_INIT("Precondition Failed")},
	{413, SLICE_INIT("Content Too Large")},
	{414, SLICE_INIT("URI Too Long")},
	{415, SLICE_INIT("Unsupported Media Type")},
	{416, SLICE_INIT("Range Not Satisfiable")},
	{417, SLICE_INIT("Expectation Failed")},
	{421, SLICE_INIT("Misdirected Request")},
	{422, SLICE_INIT("Unprocessable Content")},
	{424, SLICE_INIT("Failed Dependency")},
	{425, SLICE_INIT("Too Early")},
	{426, SLICE_INIT("Upgrade Required")},
	{428, SLICE_INIT("Precondition Required")},
	{429, SLICE_INIT("Too Many Requests")},
	{431, SLICE_INIT("Request Header Fields Too Large")},
	{451, SLICE_INIT("Unavailable For Legal Reasons")},
	{500, SLICE_INIT("Internal Server Error")},
	{501, SLICE_INIT("Not Implemented")},
	{502, SLICE_INIT("Bad Gateway")},
	{503, SLICE_INIT("Service Unavailable")},
	{504, SLICE_INIT("Gateway Timeout")},
	{505, SLICE_INIT("HTTP Version Not Supported")},
	{507, SLICE_INIT("Insufficient Storage")},
	{529, SLICE_INIT("Overloaded")},
};

struct slice http_header(const struct http_head *head, struct slice name)
{
	for (unsigned i = 0; i < head->header_count; i++)
		if (slice_equal_nocase(head->headers[i].name, name))
			return head->headers[i].value;
	return slice_of(NULL, 0);
}

struct slice http_find_token(const struct http_head *head, struct slice name, struct slice wanted,
	bool (*matches)(struct slice token, struct slice wanted))
{
	for (unsigned i = 0; i < head->header_count; i++) {
		struct slice list = slice_equal_nocase(head->headers[i].name, name) ? head->headers[i].value : SLICE_NONE;

		while (list.size) {
			struct slice token = slice_trim(slice_cut(&list, ','));

			if (matches(token, wanted))
				return token;
		}
	}
	return SLICE_NONE;
}

bool http_has_media_type(const struct http_head *head, struct slice wanted)
{
	struct slice type = http_header(head, SLICE("content-type"));

	if (type.size > wanted.size && strchr("; \t", type.data[wanted.size]))
		type.size = wanted.size;
	return slice_equal_nocase(type, wanted);
}

struct slice http_reason(unsigned status)
{
	size_t low = 0, high = sizeof(phrases) / sizeof(phrases[0]);

	while (low < high) {
		size_t middle = (low + high) / 2;

		if (phrases[middle].status == status)
			return phrases[middle].text;
		if (phrases[middle].status < status)
			low = middle + 1;
		else
			high = middle;
	}
	return SLICE("Unknown");
}

static void put_digits(char *to, unsigned count, uint64_t value)
{
	while (count--) {
		to[count] = (char)('0' + value % 10);
		value /= 10;
	}
}

void http_date(uint64_t unix_s, char text[static HTTP_DATE_BYTES])
{
	static const char weekdays[] = "ThuFriSatSunMonTueWed"; /* 1970-01-01 was a Thursday */
	static const char months[] = "JanFebMarAprMayJunJulAugSepOctNovDec";
	uint64_t days = unix_s / 86400, second = unix_s % 86400;
	struct civil_date date = civil_date((uint32_t)days);

	memcpy(text, "Thu, 01 Jan 1970 00:00:00 GMT", HTTP_DATE_BYTES);
	memcpy(text, weekdays + 3 * (days % 7), 3);
	put_digits(text + 5, 2, date.day);
	memcpy(text + 8, months + 3 * (date.month - 1), 3);
	put_digits(text + 12, 4, date.year);
	put_digits(text + 17, 2, second / 3600);
	put_digits(text + 20, 2, second / 60 % 60);
	put_digits(text + 23, 2, second % 60);
}
