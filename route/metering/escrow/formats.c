/* See formats.h. */
#include "route/metering/escrow/formats.h"

enum { DAY_MAX = 49000, AMOUNTS_MAX = 10 }; /* a record's expiry, in seconds, has 32 bits */

/* The amounts that travel, as offsets. A 0 ends each list. */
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
};

static const struct form *form_of(unsigned type)
{
	for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++)
		if (forms[i].type == type)
			return &forms[i];
	return NULL;
}

int64_t escrow_take_amount(struct gossip_reader *reader)
{
	uint64_t amount = gossip_take_varint(reader);

	reader->failed |= amount > (uint64_t)ESCROW_AMOUNT_MAX;
	return reader->failed ? 0 : (int64_t)amount;
}

static void put_amounts(struct gossip_writer *writer, const void *base, const size_t *offsets)
{
	for (; *offsets; offsets++) {
		int64_t amount;

		memcpy(&amount, (const char *)base + *offsets, sizeof(amount));
		gossip_put_varint(writer, (uint64_t)escrow_add(amount, 0));
	}
}

static void take_amounts(struct gossip_reader *reader, void *base, const size_t *offsets)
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
	struct gossip_writer writer = {.data = bytes, .capacity = ESCROW_ID_BYTES};

	gossip_put_fixed(&writer, id->name, 8);
	gossip_put_fixed(&writer, id->first_day, 4);
	gossip_put_fixed(&writer, id->kind, 1);
	return gossip_written(&writer);
}

bool escrow_id_read(struct slice bytes, struct escrow_id *id)
{
	struct gossip_reader reader = {.rest = bytes};

	id->name = gossip_take_fixed(&reader, 8);
	id->first_day = (uint32_t)gossip_take_fixed(&reader, 4);
	id->kind = (enum escrow_kind)gossip_take_fixed(&reader, 1);
	return bytes.size == ESCROW_ID_BYTES && id->kind < ESCROW_KINDS &&
	       id->first_day <= (id->kind == ESCROW_BALANCE ? 0 : DAY_MAX);
}

void escrow_row_write(struct gossip_writer *writer, const struct escrow_row *row)
{
	gossip_put_fixed(writer, row->workspace, 8);
	put_amounts(writer, row, row_amounts);
	gossip_put_fixed(writer, row->told, 1);
	gossip_put_varint(writer, row->entry_count);
}

void escrow_row_write_end(struct gossip_writer *writer, const struct escrow_row *row)
{
	for (unsigned i = 0; row->told && i < BUDGET_MARKS; i++)
		gossip_put_varint(writer, (uint64_t)row->next_alert[i]);
}

bool escrow_row_read(struct slice value, struct escrow_row *row, struct gossip_reader *entries)
{
	struct gossip_reader reader = {.rest = value};
	struct escrow_entry entry;

	row->workspace = gossip_take_fixed(&reader, 8);
	take_amounts(&reader, row, row_amounts);
	row->told = (uint8_t)gossip_take_fixed(&reader, 1);
	row->entry_count = gossip_take_varint(&reader);
	*entries = reader;
	for (uint64_t i = 0; i < row->entry_count; i++)
		if (!escrow_entry_read(&reader, &entry))
			return false;
	entries->rest.size -= reader.rest.size;
	if (reader.failed || !row->workspace)
		return false;
	for (unsigned i = 0; i < BUDGET_MARKS; i++)
		row->next_alert[i] = row->told && reader.rest.size ? escrow_take_amount(&reader) : 0;
	return true;
}

void escrow_entry_write(struct gossip_writer *writer, const struct escrow_entry *entry)
{
	gossip_put_fixed(writer, entry->node, 8);
	gossip_put_varint(writer, (uint64_t)entry->lent);
	gossip_put_varint(writer, (uint64_t)entry->borrowed);
	gossip_put_varint(writer, (uint64_t)entry->forfeited);
}

bool escrow_entry_read(struct gossip_reader *entries, struct escrow_entry *entry)
{
	entry->node = gossip_take_fixed(entries, 8);
	entry->lent = escrow_take_amount(entries);
	entry->borrowed = escrow_take_amount(entries);
	entry->forfeited = escrow_take_amount(entries);
	return !entries->failed;
}

void escrow_home_write(struct gossip_writer *writer, uint64_t consent, const struct escrow_term *term)
{
	gossip_put_fixed(writer, consent, 8);
	gossip_put_varint(writer, term->generation);
	if (!term->generation)
		return;
	gossip_put_varint(writer, term->owner_generation);
	gossip_put_varint(writer, term->since_ms);
	gossip_put_fixed(writer, term->owner, 8);
	gossip_put_fixed(writer, term->holder, 8);
	gossip_put_fixed(writer, term->accepted, 1);
	gossip_put_varint(writer, term->lost);
	gossip_put_varint(writer, term->frozen_day);
	gossip_put_fixed(writer, term->count, 1);
	for (unsigned i = 0; i < term->count; i++) {
		gossip_put_fixed(writer, term->minted[i].end_day, 4);
		gossip_put_varint(writer, term->minted[i].amount);
	}
}

bool escrow_home_read(struct slice value, uint64_t *consent, struct escrow_term *term)
{
	struct gossip_reader reader = {.rest = value};

	*consent = gossip_take_fixed(&reader, 8);
	*term = (struct escrow_term){.generation = gossip_take_varint(&reader)};
	if (!term->generation)
		return !reader.failed;
	term->owner_generation = gossip_take_varint(&reader);
	term->since_ms = gossip_take_varint(&reader);
	term->owner = gossip_take_fixed(&reader, 8);
	term->holder = gossip_take_fixed(&reader, 8);
	term->accepted = gossip_take_fixed(&reader, 1) != 0;
	term->lost = gossip_take_varint(&reader);
	term->frozen_day = (uint32_t)gossip_take_varint(&reader);
	term->count = (unsigned)gossip_take_fixed(&reader, 1);
	if (term->count > ESCROW_WINDOWS_MAX)
		return false;
	for (unsigned i = 0; i < term->count; i++) {
		term->minted[i].end_day = (uint32_t)gossip_take_fixed(&reader, 4);
		term->minted[i].amount = gossip_take_varint(&reader);
	}
	return !reader.failed && term->owner && term->holder;
}

void escrow_message_write(struct gossip_writer *writer, const struct escrow_message *message)
{
	uint8_t id[ESCROW_ID_BYTES];

	gossip_put_fixed(writer, message->workspace, 8);
	gossip_put_varint(writer, message->number);
	gossip_put_fixed(writer, message->flags, 1);
	if (message->type == ESCROW_MOVE)
		gossip_put_fixed(writer, message->node, 8);
	else
		gossip_put_bytes(writer, escrow_id_write(&message->id, id));
	put_amounts(writer, message, form_of(message->type)->amounts);
	if (message->type == ESCROW_ALERT)
		gossip_put_string(writer, message->scope_id);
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
	struct gossip_reader reader = {.rest = body};

	if (!form)
		return false;
	*message = (struct escrow_message){.type = form->type, .workspace = gossip_take_fixed(&reader, 8)};
	message->number = gossip_take_varint(&reader);
	message->flags = (uint8_t)gossip_take_fixed(&reader, 1);
	if (type == ESCROW_MOVE)
		message->node = gossip_take_fixed(&reader, 8);
	else if (!escrow_id_read(gossip_take_bytes(&reader, ESCROW_ID_BYTES), &message->id))
		return false;
	take_amounts(&reader, message, form->amounts);
	if (type == ESCROW_ALERT)
		message->scope_id = gossip_take_string(&reader);
	return !reader.failed && message->workspace && (type != ESCROW_ALERT || is_alert(message));
}
