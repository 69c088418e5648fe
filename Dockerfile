# docs/container.md explains how to build and run this image. CI pins both base images by digest.
ARG BASE=debian:trixie-slim
ARG BUILD_BASE=node:26-trixie-slim

FROM ${BUILD_BASE} AS build
WORKDIR /build
COPY package.json package-lock.json .npmrc ./
COPY scripts/setup.mjs scripts/
RUN node scripts/setup.mjs
COPY . .
# The image uses the Node version from the lock file, like every other package.
RUN bin/node scripts/build.ts \
  && mkdir -p /program/bin \
  && cp -r dist package.json LICENSE /program/ \
  && cp bin/node bin/proxmox-watchdog /program/bin/ \
  && bin/node scripts/package/strip-elf.ts < "$(ls node_modules/node-linux-*/bin/node)" > /program/bin/node-here \
  && chmod 755 /program/bin/node-here

FROM ${BASE}
# Additional packages to install, such as `fence-agents-ipmilan git`. CA certificates are added with them, because
# unlike Node, they have none of their own.
ARG PACKAGES=""
# Node needs libatomic. fping has a file capability. ping has none, so that it still runs if the container drops NET_RAW. The setuid and
# setgid bits are removed so that no program can switch users. ssh requires the user to have an entry in /etc/passwd.
# The base image can lag behind Debian's security fixes, and `install` does not upgrade what it already has.
RUN apt-get update \
  && DEBIAN_FRONTEND=noninteractive apt-get upgrade --yes \
  && apt-get install --yes --no-install-recommends fping iputils-ping libatomic1 libcap2-bin openssh-client \
    ${PACKAGES:+ca-certificates} ${PACKAGES} \
  && find / -xdev -type f -perm /6000 -exec chmod a-s {} + \
  && { setcap -r /usr/bin/ping 2>/dev/null || true; } \
  && setcap cap_net_raw+ep /usr/bin/fping \
  && rm -rf /var/lib/apt/lists/* /var/cache/apt/* /var/cache/debconf/* /var/log/* \
  && echo 'proxmox-watchdog:x:10001:10001::/var/lib/proxmox-watchdog:/usr/sbin/nologin' >> /etc/passwd \
  && echo 'proxmox-watchdog:x:10001:' >> /etc/group \
  && install -d -o 10001 -g 10001 -m 0750 /etc/proxmox-watchdog /var/lib/proxmox-watchdog \
  && ln -s /opt/proxmox-watchdog/bin/proxmox-watchdog /usr/bin/proxmox-watchdog
COPY --from=build /program /opt/proxmox-watchdog

ARG COMMIT=unknown
ARG VERSION=0.11.0
LABEL org.opencontainers.image.title="proxmox-watchdog" \
  org.opencontainers.image.description="Finds dead Proxmox VE hosts and power-cycles them safely" \
  org.opencontainers.image.licenses="MIT" \
  org.opencontainers.image.version="${VERSION}" \
  org.opencontainers.image.revision="${COMMIT}"

# The image runs in UTC unless TZ is set. This variable lets the watchdog warn of that.
ENV container=oci
USER 10001:10001
VOLUME /var/lib/proxmox-watchdog
EXPOSE 8000
# The watchdog turns outlets back on before it exits, so allow three minutes for it to stop.
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=60s --timeout=30s --start-period=60s CMD ["proxmox-watchdog", "health"]
ENTRYPOINT ["proxmox-watchdog"]
CMD ["run"]
