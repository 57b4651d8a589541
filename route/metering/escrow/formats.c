#include "route/metering/escrow/formats.h"

enum { DAY_MAX = 49000, AMOUNTS_MAX = 10 }; /* a record's expiry, in seconds, has 32 bits */

/* The offsets of the amounts that are sent. A 0 ends each list. */
#define ROW(member) offsetof(struct escrow_row, member)
static const size_t row_amounts[AMOUNTS_MAX] = {ROW(limit), ROW(minted), ROW(burnt), ROW(received), ROW(charged),
	ROW(released), ROW(spent), ROW(lost), ROW(inherited)};

#define MESSAGE(member) offsetof(struct escrow_message, member)
static const struct form {
	enum escrow_message_type type;
	size_t amounts[AMOUNTS_MAX];
} forms[] = {
	{ESCROW_BORROW, {MESSAGE(lent), MESSAGE(limit), MESSAGE(need), MESSAGE(least)}},
	{ESCROW_LEND, {MESSAGE(lent), MESSAGE(spare), MESSAGE(spent)}},
	{ESCROW_RECALL, {MESSAGE(lent)}},
	{ESCROW_RETURN, {MESSAGE(burnt), MESSAGE(released), MESSAGE(spent)}},
	{ESCROW_ALERT, {MESSAGE(limit), MESSAGE(spent), MESSAGE(reserved), MESSAGE(lost)}},
	{ESCROW_MOVE, {0}},
	{ESCROW_ANNOUNCE, {MESSAGE(ceiling)}},
	{ESCROW_WITNESS, {0}},
};

static const struct form *form_of(unsigned type)
{
	for (size_t i = 0; i < countof(forms); i++)
		if (forms[i].type == type)
			return &forms[i];
	return NULL;
}

int64_t escrow_take_amount(struct unpacker *reader)
{
	uint64_t amount = unpack_varint(reader);

	reader->bad |= amount > (uint64_t)ESCROW_AMOUNT_MAX;
	return reader->bad ? 0 : (int64_t)amount;
}

static void put_amounts(struct packer *writer, const void *base, const size_t *offsets)
{
	for (; *offsets; offsets++) {
		int64_t amount;

		memcpy(&amount, (const char *)base + *offsets, sizeof(amount));
		pack_varint(writer, (uint64_t)escrow_add(amount, 0));
	}
}

static void take_amounts(struct unpacker *reader, void *base, const size_t *offsets)
{
	for (; *offsets; offsets++) {
		int64_t amount = escrow_take_amount(reader);

		memcpy((char *)base + *offsets, &amount, sizeof(amount));
	}
}

uint32_t escrow_end_day(const struct escrow_id *id)
{
	switch (id->kind) {
	case ESCROW_DAILY:
		return id->first_day + 1;
	case ESCROW_WEEKLY:
		return id->first_day + 7;
	case ESCROW_BALANCE:
		return UINT32_MAX;
	default:
		return budget_first_day(BUDGET_MONTHLY, id->first_day + 31);
	}
}

struct slice escrow_id_write(const struct escrow_id *id, uint8_t bytes[static ESCROW_ID_BYTES])
{
	struct packer writer = packer_over(bytes, ESCROW_ID_BYTES);

	pack_u64(&writer, id->name);
	pack_fixed(&writer, id->first_day, 4);
	pack_fixed(&writer, id->kind, 1);
	return packed(&writer);
}

bool escrow_id_read(struct slice bytes, struct escrow_id *id)
{
	struct unpacker reader = unpacker_over(bytes);

	id->name = unpack_u64(&reader);
	id->first_day = unpack_u32(&reader);
	id->kind = (enum escrow_kind)unpack_u8(&reader);
	return bytes.size == ESCROW_ID_BYTES && id->kind < ESCROW_KINDS &&
	       id->first_day <= (id->kind == ESCROW_BALANCE ? 0 : DAY_MAX);
}

void escrow_row_write(struct packer *writer, const struct escrow_row *row)
{
	pack_u64(writer, row->workspace);
	put_amounts(writer, row, row_amounts);
	pack_fixed(writer, row->told, 1);
	pack_varint(writer, row->entry_count);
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
	row->withdrawn = escrow_take_amount(reader);
	row->announced = row->minted - escrow_take_amount(reader);
	reader->bad |= row->announced < 0;
	row->ceiling_count = unpack_varint(reader);
	row->ceilings = unpack_rest(reader);
	for (uint64_t i = 0; i < row->ceiling_count; i++)
		if (!escrow_ceiling_read(reader, &ceiling))
			return false;
	row->ceilings.size -= unpack_rest(reader).size;
	return !reader->bad;
}

bool escrow_row_read(struct slice value, struct escrow_row *row, struct unpacker *entries)
{
	struct unpacker reader = unpacker_over(value);
	struct escrow_entry entry;

	row->workspace = unpack_u64(&reader);
	take_amounts(&reader, row, row_amounts);
	row->told = unpack_u8(&reader);
	row->entry_count = unpack_varint(&reader);
	*entries = reader;
	for (uint64_t i = 0; i < row->entry_count; i++)
		if (!escrow_entry_read(&reader, &entry))
			return false;
	entries->end = reader.at;
	if (reader.bad || !row->workspace)
		return false;
	for (unsigned i = 0; i < BUDGET_MARKS; i++)
		row->next_alert[i] = row->told && unpack_has_more(&reader) ? escrow_take_amount(&reader) : 0;
	if (!read_ceilings(&reader, row))
		return false;
	row->ancestor = unpack_has_more(&reader) ? unpack_u64(&reader) : 0;
	row->ancestor_used = row->ancestor ? escrow_take_amount(&reader) : 0;
	return !reader.bad;
}

void escrow_ceiling_write(struct packer *writer, const struct escrow_ceiling *ceiling)
{
	pack_u64(writer, ceiling->node);
	pack_varint(writer, (uint64_t)ceiling->amount);
}

bool escrow_ceiling_read(struct unpacker *ceilings, struct escrow_ceiling *ceiling)
{
	ceiling->node = unpack_u64(ceilings);
	ceiling->amount = escrow_take_amount(ceilings);
	return !ceilings->bad;
}

void escrow_entry_write(struct packer *writer, const struct escrow_entry *entry)
{
	pack_u64(writer, entry->node);
	pack_varint(writer, (uint64_t)entry->lent);
	pack_varint(writer, (uint64_t)entry->borrowed);
	pack_varint(writer, (uint64_t)entry->forfeited);
}

bool escrow_entry_read(struct unpacker *entries, struct escrow_entry *entry)
{
	entry->node = unpack_u64(entries);
	entry->lent = escrow_take_amount(entries);
	entry->borrowed = escrow_take_amount(entries);
	entry->forfeited = escrow_take_amount(entries);
	return !entries->bad;
}

void escrow_home_write(struct packer *writer, uint64_t consent, const struct escrow_term *term)
{
	pack_u64(writer, consent);
	pack_varint(writer, term->generation);
	if (!term->generation)
		return;
	pack_varint(writer, term->owner_generation);
	pack_varint(writer, term->since_ms);
	pack_u64(writer, term->owner);
	pack_u64(writer, term->holder);
	pack_fixed(writer, term->accepted, 1);
	pack_varint(writer, term->lost);
	pack_varint(writer, term->frozen_day);
	pack_fixed(writer, term->count, 1);
	for (unsigned i = 0; i < term->count; i++) {
		pack_fixed(writer, term->minted[i].end_day, 4);
		pack_varint(writer, term->minted[i].amount);
	}
	if (!term->guarded && !term->taken_over_ms && !term->frozen_ahead)
		return;
	pack_fixed(writer, term->guarded, 1);
	pack_varint(writer, term->epoch);
	pack_varint(writer, term->taken_over_ms);
	if (term->frozen_ahead)
		pack_fixed(writer, 1, 1);
}

bool escrow_home_read(struct slice value, uint64_t *consent, struct escrow_term *term)
{
	struct unpacker reader = unpacker_over(value);

	*consent = unpack_u64(&reader);
	*term = (struct escrow_term){.generation = unpack_varint(&reader)};
	if (!term->generation)
		return !reader.bad;
	term->owner_generation = unpack_varint(&reader);
	term->since_ms = unpack_varint(&reader);
	term->owner = unpack_u64(&reader);
	term->holder = unpack_u64(&reader);
	term->accepted = unpack_u8(&reader) != 0;
	term->lost = unpack_varint(&reader);
	term->frozen_day = (uint32_t)unpack_varint(&reader);
	term->count = (unsigned)unpack_u8(&reader);
	if (term->count > ESCROW_WINDOWS_MAX)
		return false;
	for (unsigned i = 0; i < term->count; i++) {
		term->minted[i].end_day = unpack_u32(&reader);
		term->minted[i].amount = unpack_varint(&reader);
	}
	if (unpack_has_more(&reader)) {
		term->guarded = unpack_u8(&reader) != 0;
		term->epoch = unpack_varint(&reader);
		term->taken_over_ms = unpack_varint(&reader);
		term->frozen_ahead = unpack_has_more(&reader) && unpack_u8(&reader) != 0;
	}
	return !reader.bad && term->owner && term->holder;
}

void escrow_message_write(struct packer *writer, const struct escrow_message *message)
{
	uint8_t id[ESCROW_ID_BYTES];

	pack_u64(writer, message->workspace);
	pack_varint(writer, message->number);
	pack_fixed(writer, message->flags, 1);
	if (message->type == ESCROW_MOVE || message->type == ESCROW_ANNOUNCE)
		pack_u64(writer, message->node);
	if (message->type != ESCROW_MOVE)
		pack_slice(writer, escrow_id_write(&message->id, id));
	put_amounts(writer, message, form_of(message->type)->amounts);
	if (message->type == ESCROW_ALERT)
		pack_string(writer, message->scope_id);
	if (message->type == ESCROW_BORROW)
		pack_varint(writer, (uint64_t)escrow_add(message->spare, 0));
	if (message->type == ESCROW_RETURN) {
		pack_varint(writer, (uint64_t)message->lent);
		pack_varint(writer, (uint64_t)message->lost);
	}
	if (message->type == ESCROW_LEND && message->lost)
		pack_varint(writer, (uint64_t)message->lost);
}

static bool is_alert(const struct escrow_message *message)
{
	return message->number < BUDGET_PLACES && message->id.kind != ESCROW_ALLOWANCE &&
	       (message->flags == BUDGET_NEAR || message->flags == BUDGET_FULL) &&
	       message->scope_id.size <= ESCROW_SCOPE_ID_BYTES_MAX;
}

bool escrow_message_read(uint8_t type, struct slice body, struct escrow_message *message)
{
	const struct form *form = form_of(type);
	struct unpacker reader = unpacker_over(body);

	if (!form)
		return false;
	*message = (struct escrow_message){.type = form->type, .workspace = unpack_u64(&reader)};
	message->number = unpack_varint(&reader);
	message->flags = unpack_u8(&reader);
	if (type == ESCROW_MOVE || type == ESCROW_ANNOUNCE)
		message->node = unpack_u64(&reader);
	if (type != ESCROW_MOVE && !escrow_id_read(unpack_slice(&reader, ESCROW_ID_BYTES), &message->id))
		return false;
	take_amounts(&reader, message, form->amounts);
	if (type == ESCROW_ALERT)
		message->scope_id = unpack_string(&reader);
	if (type == ESCROW_BORROW)
		message->spare = escrow_take_amount(&reader);
	if (type == ESCROW_RETURN) {
		message->lent = escrow_take_amount(&reader);
		message->lost = escrow_take_amount(&reader);
	}
	if (type == ESCROW_LEND && unpack_has_more(&reader))
		message->lost = escrow_take_amount(&reader);
	return !reader.bad && message->workspace && (type != ESCROW_ALERT || is_alert(message));
}
