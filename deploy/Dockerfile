# One node. `make image` builds the binary, which needs nothing beside it.
FROM scratch
ARG VERSION=unknown
ARG REVISION=unknown
LABEL org.opencontainers.image.title="Redfence" \
      org.opencontainers.image.description="Lock server that speaks the Redis protocol and replicates through Raft" \
      org.opencontainers.image.url="https://github.com/redfence/redfence" \
      org.opencontainers.image.source="https://github.com/redfence/redfence" \
      org.opencontainers.image.documentation="https://github.com/redfence/redfence/blob/main/docs/install.md" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="$VERSION" \
      org.opencontainers.image.revision="$REVISION"
COPY redfence LICENSE THIRD_PARTY_LICENSES /
COPY --chown=65532:65532 data /data
# Empty: deploy/compose.yaml reads it.
COPY --chown=65532:65532 redfence.yaml /redfence.yaml
USER 65532:65532
# Clients reach the container through its own address, and must have the password in REDFENCE_PASSWORD. Other nodes reach it when
# REDFENCE_CLUSTER names them and REDFENCE_RAFT_LISTEN is :7379, and must have the secret in REDFENCE_CLUSTER_SECRET.
# These are defaults: a settings file overrides them, and so do REDFENCE_LISTEN and the like.
ENV REDFENCE_DEFAULT_DATA_DIR=/data REDFENCE_DEFAULT_LISTEN=:6379 REDFENCE_DEFAULT_SEATS=:6381,:6382,:6383 REDFENCE_DEFAULT_HTTP_LISTEN=:8379
# A proxy opens this socket for the health check, which can't know its ports. /dev/shm is writable even in a read-only container.
ENV REDFENCE_HEALTH_SOCKET=/dev/shm/redfence-proxy.sock
EXPOSE 6379 6381 6382 6383 7379 8379
VOLUME /data
# True also without a majority, which no restart repairs.
HEALTHCHECK --interval=10s --timeout=10s CMD ["/redfence", "health"]
ENTRYPOINT ["/redfence"]
CMD ["serve"]
