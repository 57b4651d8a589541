/*
 * The socket options of every TCP connection, inbound or outbound. Inbound ones inherit them from the listener. And
 * which congestion control the kernel allows.
 */
#ifndef CORE_TCP_OPTIONS_H
#define CORE_TCP_OPTIONS_H

struct tcp_option {
	int level, name, value;
};

enum { TCP_OPTION_COUNT = 5, TCP_CONGESTION_BYTES = 16 /* of an algorithm's name, with its NUL */ };

/* It keeps its window through a pause, after which CUBIC and Reno begin with ten segments again. */
#define TCP_CONGESTION_PREFERRED "bbr"

extern const struct tcp_option tcp_options[TCP_OPTION_COUNT];

/* Sets the options, with one system call each. Returns 0 or -errno. */
int tcp_options_set(int socket);

/*
 * Asks for an algorithm on a socket of its own. Returns 0, or -errno if the kernel refuses. `got` is the algorithm that
 * the socket then had, or empty if the kernel does not say.
 */
int tcp_congestion_try(const char *name, char got[static TCP_CONGESTION_BYTES]);

#endif
