# shellcheck shell=bash
# For the scripts that build packages, run in the root of the source: sets `version` and SOURCE_DATE_EPOCH.
#
# A commit that is no release has a version of its own, 1.2.0+20261224101500.6eb3a1f, so that apt takes the later one. The
# time is the commit's: two builds of one commit give the same package.
version=$(sed -n 's/^project(p2p_admin VERSION \([0-9.]*\).*/\1/p' CMakeLists.txt)
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || stat -c %Y CHANGELOG.md)}
export SOURCE_DATE_EPOCH
if commit=$(git rev-parse --short=7 HEAD 2>/dev/null) && ! git describe --exact-match --match "v$version" HEAD >/dev/null 2>&1; then
  version+=+$(date -u -d "@$SOURCE_DATE_EPOCH" +%Y%m%d%H%M%S).$commit
fi
version=${P2P_PACKAGE_VERSION:-$version}

list_packages() {
  local file
  for file in "$@"; do printf '%s  %s KiB\n' "${file#"$PWD"/}" "$(($(stat -c %s "$file") / 1024))"; done
}
