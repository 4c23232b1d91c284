# docker build --pull --tag caucus:local .     See docs/operating/deployment.md.

# With --pull, this is the current Node.js 26; before 26.5.1, it lacks security fixes.
# Add digests (…@sha256:…) to make the build repeatable.
ARG BASE=docker.io/library/node:26-bookworm-slim
# The same release of Debian. It needs no Node.js, because the download holds that of BASE.
ARG RUNTIME=docker.io/library/debian:bookworm-slim

FROM $BASE AS build
WORKDIR /source
COPY . .
RUN npm run download && mkdir /app && tar -xzf release/*.tar.gz -C /app --strip-components 1
# The one library of Node.js that a slim Debian lacks.
RUN cp -L /lib/*/libatomic.so.1 /

FROM $RUNTIME
LABEL org.opencontainers.image.title="Caucus" \
  org.opencontainers.image.description="A distributed key-value store" \
  org.opencontainers.image.licenses="MIT"
COPY --from=build /libatomic.so.1 /usr/lib/
COPY --from=build /app /app
COPY --from=build /source/deploy/caucus-probe /usr/local/bin/
RUN ln -s /app/bin/caucus /app/node/bin/node /usr/local/bin/ \
  && install -d -o 65532 -g 65532 -m 700 /data /backups
# A number, so that Kubernetes can tell that it is not root.
USER 65532:65532
# [::] is every address of IPv4 and IPv6, also on a machine that has only one of them.
# The user has no home, so "caucus kv revert" keeps its plans in /tmp.
# With one arena, glibc uses the memory that one thread has freed for all others.
ENV XDG_STATE_HOME=/tmp \
  MALLOC_ARENA_MAX=1 \
  CAUCUS_DATA_DIR=/data \
  CAUCUS_LISTEN=[::]:10000 \
  CAUCUS_HEALTH_ADDR=127.0.0.1:10100 \
  CAUCUS_ENDPOINT=127.0.0.1:10000
VOLUME /data
# 2379 is for CAUCUS_ETCD_ADDR=[::]:2379, which is not set here because an agent would refuse it.
EXPOSE 10000/tcp 10000/udp 2379/tcp
# Not /readyz: some engines kill an unhealthy container, which doesn't help a node that waits for others.
HEALTHCHECK --interval=10s --timeout=5s --start-period=5m \
  CMD ["caucus-probe", "/livez"]
# The node is process 1. It handles SIGTERM itself. Only a --backup-command and script checks can leave
# orphans, which need an init process: see docs/reference/hosting.md.
ENTRYPOINT ["caucus"]
CMD ["node"]
