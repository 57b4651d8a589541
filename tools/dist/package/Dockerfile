# Build this in the unpacked tarball. `make image` makes the same image from this file, without a container engine.
FROM scratch
COPY etc /etc
COPY usr /usr
# Any user may write to /data, if `tar -p` kept its mode. The gateway makes its own folder in it, with mode 0700.
COPY --chown=65534:0 volume /
ENV PATH=/usr/bin TOLLGATE_LISTEN=0.0.0.0:8080
USER 65534:65534
WORKDIR /data
VOLUME /data
EXPOSE 8080
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s CMD ["/usr/bin/tollgate", "health"]
ENTRYPOINT ["/usr/bin/tollgate"]
CMD ["run"]
