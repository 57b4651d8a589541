/* The socket options of every TCP connection, inbound or outbound. Inbound ones inherit them from the listener. */
#ifndef CORE_TCP_OPTIONS_H
#define CORE_TCP_OPTIONS_H

struct tcp_option {
	int level, name, value;
};

enum { TCP_OPTION_COUNT = 3 };

extern const struct tcp_option tcp_options[TCP_OPTION_COUNT];

/* Sets the options, with one system call each. Returns 0 or -errno. */
int tcp_options_set(int socket);

#endif
