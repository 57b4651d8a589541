# Build this in the unpacked tarball. The container's seccomp profile must allow io_uring.
FROM scratch
COPY etc /etc
COPY usr /usr
COPY --chown=65534:65534 data /data
USER 65534:65534
WORKDIR /data
VOLUME /data
EXPOSE 8080
ENTRYPOINT ["/usr/bin/tollgate"]
CMD ["run"]
