# package.mk generates the source of this object.
tollgate-y += sbom_shared.o

# What the static program has in its place.
static_only := sbom_static.o static_hosts.o
