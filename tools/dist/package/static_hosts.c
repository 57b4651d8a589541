/* For the static program. Other sources of host names in /etc/nsswitch.conf would make it load modules of the host's
 * own glibc, which may be of any version. These two are built in. */
#include <nss.h>
#include <stdio.h>
#include <stdlib.h>

__attribute__((constructor)) static void use_built_in_sources(void)
{
	if (__nss_configure_lookup("hosts", "files dns") == 0)
		return;
	perror("tollgate: cannot set up the lookup of host names");
	exit(EXIT_FAILURE);
}
