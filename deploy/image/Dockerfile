# docker build --file deploy/image/Dockerfile --tag tessera:0.5.0 .
#
# The final image contains a single binary and no shell, and runs as user 65532 with a read-only root filesystem. The build
# steps are scripts so that deploy/tests/test_pods.py can test them without a container engine.

FROM rust:1.100-slim-bookworm AS build
# Naming libc6 and libgcc-s1 updates them, because their files go into the final image.
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
        ca-certificates libc6 libgcc-s1 openssl python3 slapd \
    && rustup component add llvm-tools
WORKDIR /source
COPY . .
# For `tessera --version`, because the context has no .git: --build-arg TESSERA_COMMIT=$(git rev-parse --short=8 HEAD)
ARG TESSERA_COMMIT
RUN --mount=type=cache,target=/usr/local/cargo/registry --mount=type=cache,target=/source/target \
    program=$(deploy/dist/build) \
    && deploy/image/assemble-root "$program" /root-of-image \
    && deploy/notices/describe.py tessera /root-of-image/usr/share/doc/tessera --image /root-of-image

# deploy/image/pack builds the image of a release from this stage.
FROM scratch
COPY --from=build /root-of-image /
USER 65532:65532
VOLUME /var/lib/tessera
EXPOSE 7480 7580 1812/udp 1813/udp 2083
STOPSIGNAL SIGTERM
# Checks the local node. Kubernetes ignores this and uses its own probes.
HEALTHCHECK --interval=5s --timeout=3s --start-period=60s \
    CMD ["/usr/bin/tessera", "server", "--config=/etc/tessera/node.toml", "--check-ready"]
ENTRYPOINT ["/usr/bin/tessera"]
CMD ["server", "--config=/etc/tessera/node.toml"]
