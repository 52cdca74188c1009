# The image for apps/deploy/kubernetes/. Build it in the root of the source tree:
#   docker build -f apps/deploy/Dockerfile -t coracle .
FROM debian:bookworm-slim AS build
COPY . /coracle
RUN cd /coracle && cmake/build release coracle && \
    apps/deploy/libraries build/release/apps/coracle >/libraries

FROM debian:bookworm-slim
COPY --from=build /libraries /usr/share/coracle/libraries
RUN apt-get update && \
    apt-get install -y --no-install-recommends liburing2 $(cat /usr/share/coracle/libraries) && \
    rm -rf /var/lib/apt/lists/*
COPY --from=build /coracle/build/release/apps/coracle /coracle/apps/deploy/kubernetes/start-server \
    /coracle/apps/deploy/kubernetes/await-others /usr/local/bin/
# Huge pages: see docs/operate/timeouts.md, "Large states".
ENV GLIBC_TUNABLES=glibc.malloc.hugetlb=1
USER 7101:7101
CMD ["coracle", "--help"]
