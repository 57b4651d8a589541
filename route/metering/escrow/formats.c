#include "route/metering/escrow/formats.h"

enum { DAY_MAX = 49000 }; /* a record's expiry, in seconds, has 32 bits */

void pack_amount(struct packer *writer, int64_t amount)
{
	pack_varint(writer, (uint64_t)escrow_add(amount, 0));
}

int64_t unpack_amount(struct unpacker *reader)
{
	uint64_t amount = unpack_varint(reader);

	reader->bad |= amount > (uint64_t)ESCROW_AMOUNT_MAX;
	return reader->bad ? 0 : (int64_t)amount;
}

uint32_t escrow_end_day(const struct escrow_id *id)
{
	if (id->kind == ESCROW_BALANCE)
		return UINT32_MAX;
	if (id->kind < ESCROW_MONTHLY)
		return id->first_day + (id->kind == ESCROW_DAILY ? 1 : 7);
	return budget_first_day(BUDGET_MONTHLY, id->first_day + 31);
}

static void code_id(struct codec codec, struct escrow_id *id)
{
	CODE(codec, u64, id->name);
	CODE(codec, u32, id->first_day);
	CODE(codec, fixed, id->kind, 1);
	codec_require(codec, id->kind < ESCROW_KINDS && id->first_day <= (id->kind == ESCROW_BALANCE ? 0 : DAY_MAX));
}

struct slice escrow_id_write(struct escrow_id id, uint8_t bytes[static ESCROW_ID_BYTES])
{
	struct packer writer = packer_over(bytes, ESCROW_ID_BYTES);

	code_id(codec_writing(&writer), &id);
	return packed(&writer);
}

bool escrow_id_read(struct slice bytes, struct escrow_id *id)
{
	struct unpacker reader = unpacker_over(bytes);

	code_id(codec_reading(&reader), id);
	return bytes.size == ESCROW_ID_BYTES && !reader.bad;
}

static void code_row_head(struct codec codec, struct escrow_row *row)
{
	int64_t *const amounts[] = {&row->limit, &row->minted, &row->burnt, &row->received, &row->charged,
		&row->released, &row->spent, &row->lost, &row->inherited};

	CODE(codec, u64, row->workspace);
	for (size_t i = 0; i < countof(amounts); i++)
		CODE(codec, amount, *amounts[i]);
	CODE(codec, u8, row->told);
	CODE(codec, varint, row->entry_count);
}

void escrow_row_write(struct packer *writer, struct escrow_row *row)
{
	code_row_head(codec_writing(writer), row);
}

void escrow_row_write_end(struct packer *writer, const struct escrow_row *row)
{
	for (unsigned i = 0; row->told && i < BUDGET_MARKS; i++)
		pack_varint(writer, (uint64_t)row->next_alert[i]);
	if (!row->withdrawn && !row->announced && !row->ceiling_count && !row->ancestor)
		return;
	pack_varint(writer, (uint64_t)row->withdrawn);
	pack_varint(writer, (uint64_t)escrow_add(row->minted, -row->announced));
	pack_varint(writer, row->ceiling_count);
}

void escrow_row_write_ancestor(struct packer *writer, const struct escrow_row *row)
{
	if (!row->ancestor)
		return;
	pack_u64(writer, row->ancestor);
	pack_varint(writer, (uint64_t)row->ancestor_used);
}

static bool read_ceilings(struct unpacker *reader, struct escrow_row *row)
{
	struct escrow_ceiling ceiling;

	row->withdrawn = row->announced = 0;
	row->ceiling_count = 0;
	row->ceilings = SLICE("");
	if (reader->bad || !unpack_has_more(reader))
		return true;
	row->withdrawn = unpack_amount(reader);
	row->announced = row->minted - unpack_amount(reader);
	reader->bad |= row->announced < 0;
	row->ceiling_count = unpack_varint(reader);
	row->ceilings = unpack_rest(reader);
	for (uint64_t i = 0; i < row->ceiling_count; i++)
		if (!escrow_ceiling_code(codec_reading(reader), &ceiling))
			return false;
	row->ceilings.size -= unpack_rest(reader).size;
	return !reader->bad;
}

bool escrow_row_read(struct slice value, struct escrow_row *row, struct unpacker *entries)
{
	struct unpacker reader = unpacker_over(value);
	struct escrow_entry entry;

	code_row_head(codec_reading(&reader), row);
	*entries = reader;
	for (uint64_t i = 0; i < row->entry_count; i++)
		if (!escrow_entry_code(codec_reading(&reader), &entry))
			return false;
	entries->end = reader.at;
	if (reader.bad || !row->workspace)
		return false;
	for (unsigned i = 0; i < BUDGET_MARKS; i++)
		row->next_alert[i] = row->told && unpack_has_more(&reader) ? unpack_amount(&reader) : 0;
	if (!read_ceilings(&reader, row))
		return false;
	row->ancestor = unpack_has_more(&reader) ? unpack_u64(&reader) : 0;
	row->ancestor_used = row->ancestor ? unpack_amount(&reader) : 0;
	return !reader.bad;
}

bool escrow_ceiling_code(struct codec codec, struct escrow_ceiling *ceiling)
{
	CODE(codec, u64, ceiling->node);
	CODE(codec, amount, ceiling->amount);
	return !codec.in || !codec.in->bad;
}

bool escrow_entry_code(struct codec codec, struct escrow_entry *entry)
{
	CODE(codec, u64, entry->node);
	CODE(codec, amount, entry->lent);
	CODE(codec, amount, entry->borrowed);
	CODE(codec, amount, entry->forfeited);
	return !codec.in || !codec.in->bad;
}

static void code_home(struct codec codec, uint64_t *consent, struct escrow_term *term)
{
	CODE(codec, u64, *consent);
	CODE(codec, varint, term->generation);
	if (!term->generation)
		return;
	CODE(codec, varint, term->owner_generation);
	CODE(codec, varint, term->since_ms);
	CODE(codec, u64, term->owner);
	CODE(codec, u64, term->holder);
	CODE(codec, u8, term->accepted);
	CODE(codec, varint, term->lost);
	CODE(codec, varint, term->frozen_day);
	CODE(codec, fixed, term->count, 1);
	for (unsigned i = 0; codec_require(codec, term->count <= ESCROW_WINDOWS_MAX) && i < term->count; i++) {
		CODE(codec, u32, term->minted[i].end_day);
		CODE(codec, varint, term->minted[i].amount);
	}
	codec_require(codec, term->owner && term->holder);
	if (!codec_has_more(codec, term->guarded || term->taken_over_ms || term->frozen_ahead))
		return;
	CODE(codec, u8, term->guarded);
	CODE(codec, varint, term->epoch);
	CODE(codec, varint, term->taken_over_ms);
	if (codec_has_more(codec, term->frozen_ahead))
		CODE(codec, u8, term->frozen_ahead);
}

void escrow_home_write(struct packer *writer, uint64_t consent, struct escrow_term term)
{
	code_home(codec_writing(writer), &consent, &term);
}

bool escrow_home_read(struct slice value, uint64_t *consent, struct escrow_term *term)
{
	struct unpacker reader = unpacker_over(value);

	*term = (struct escrow_term){0};
	code_home(codec_reading(&reader), consent, term);
	return !reader.bad;
}

/* The type is not a part of the bytes. */
static void code_message(struct codec codec, struct escrow_message *m)
{
	int64_t *const amounts[][6] = {
		[ESCROW_BORROW - ESCROW_BORROW] = {&m->lent, &m->limit, &m->need, &m->least, &m->spare},
		[ESCROW_LEND - ESCROW_BORROW] = {&m->lent, &m->spare, &m->spent},
		[ESCROW_RECALL - ESCROW_BORROW] = {&m->lent},
		[ESCROW_RETURN - ESCROW_BORROW] = {&m->burnt, &m->released, &m->spent, &m->lent, &m->lost},
		[ESCROW_ALERT - ESCROW_BORROW] = {&m->limit, &m->spent, &m->reserved, &m->lost},
		[ESCROW_ANNOUNCE - ESCROW_BORROW] = {&m->ceiling},
		[ESCROW_WITNESS - ESCROW_BORROW] = {},
	};

	CODE(codec, u64, m->workspace);
	CODE(codec, varint, m->number);
	CODE(codec, u8, m->flags);
	if (m->type == ESCROW_MOVE || m->type == ESCROW_ANNOUNCE)
		CODE(codec, u64, m->node);
	if (m->type != ESCROW_MOVE)
		code_id(codec, &m->id);
	for (int64_t *const *amount = amounts[m->type - ESCROW_BORROW]; *amount; amount++)
		CODE(codec, amount, **amount);
	if (m->type == ESCROW_ALERT)
		CODE(codec, string, m->scope_id);
	if (m->type == ESCROW_LEND && codec_has_more(codec, m->lost))
		CODE(codec, amount, m->lost);
}

void escrow_message_write(struct packer *writer, struct escrow_message message)
{
	code_message(codec_writing(writer), &message);
}

static bool is_alert(const struct escrow_message *message)
{
	return message->number < BUDGET_PLACES && message->id.kind != ESCROW_ALLOWANCE &&
	       (message->flags == BUDGET_NEAR || message->flags == BUDGET_FULL) &&
	       message->scope_id.size <= ESCROW_SCOPE_ID_BYTES_MAX;
}

bool escrow_message_read(uint8_t type, struct slice body, struct escrow_message *message)
{
	struct unpacker reader = unpacker_over(body);

	if (type != ESCROW_BORROW && type != ESCROW_LEND && (type < ESCROW_RECALL || type > ESCROW_WITNESS))
		return false;
	*message = (struct escrow_message){.type = type};
	code_message(codec_reading(&reader), message);
	return !reader.bad && message->workspace && (type != ESCROW_ALERT || is_alert(message));
}
