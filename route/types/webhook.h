/* Where a webhook goes, and who has set it. */
#ifndef ROUTE_TYPES_WEBHOOK_H
#define ROUTE_TYPES_WEBHOOK_H

/* A guarded webhook was set through the admin API and must obey webhook_rule.h. */
enum webhook_source { WEBHOOK_DECLARED, WEBHOOK_GUARDED };

/* The body of an alert: all its members, only its text, or that text as a card for Microsoft Teams. */
enum webhook_format { WEBHOOK_AS_JSON, WEBHOOK_AS_TEXT, WEBHOOK_AS_CARD };
extern const char *const webhook_format_names[];

/* The webhook of a team, or of the gateway itself. */
struct alert_settings {
	char *webhook_url; /* NULL: none */
	bool webhook_url_from_variable;
	enum webhook_source source;
	enum webhook_format format;
};

#endif
