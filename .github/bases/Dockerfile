# This file lists the base images that CI uses, named after the arguments of the real Dockerfile. It is never built. It
# exists because Dependabot cannot update FROM lines that contain an argument.
FROM node:26-trixie-slim AS BUILD_BASE
FROM debian:trixie-slim AS BASE
