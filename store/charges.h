/*
 * A receipt has the whole cost of its request, and lists what each billed attempt before the last one took of that. The
 * rest is the last attempt's. Every sum adds up these parts, so each counts for its own provider, model, credential and
 * accounts. Only the last attempt counts as a request. Pure.
 */
#ifndef STORE_CHARGES_H
#define STORE_CHARGES_H

#include "store/receipt.h"

/* Fills in the attempts in their order, and returns how many. The last one is always there. */
unsigned charges_list(const struct receipt *receipt, struct receipt_charge list[static RECEIPT_CHARGES_MAX + 1]);

/* The same for a reader: a failed last attempt that has an earlier charge is not listed twice. 0: there is only one. */
unsigned charges_list_shown(const struct receipt *receipt, struct receipt_charge list[static RECEIPT_CHARGES_MAX + 1]);

/* `part` is the receipt with one attempt's payer, tokens and cost. Only the last one has the savings. */
typedef int charge_visit(void *context, const struct receipt *part, bool is_last);
int charges_split(const struct receipt *receipt, charge_visit *visit, void *context);

/* Visits each part until a visit returns another value than 0, and returns that. */
static inline int charges_each(const struct receipt *receipt, charge_visit *visit, void *context)
{
	return receipt->earlier_charges.size ? charges_split(receipt, visit, context) : visit(context, receipt, true);
}

unsigned charges_earlier_count(const struct receipt *receipt);

/* Whether a provider has worked for nothing, since its model has no price. */
bool charge_is_unpriced(const struct receipt_charge *charge);
unsigned charges_unpriced_count(const struct receipt *receipt); /* also of a part */

#endif
