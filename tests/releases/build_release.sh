#!/usr/bin/env bash
# build_release.sh COMMIT FOLDER [VERSION]
#
# Builds the program of an earlier commit, without optimisation, as FOLDER/build/quick/p2p_admin. FOLDER is kept, so a
# second run has nothing to do. With VERSION, it also builds the Debian packages, into FOLDER/build/quick/packages.
set -euo pipefail
[ $# = 2 ] || [ $# = 3 ] || { echo "usage: build_release.sh COMMIT FOLDER [VERSION]" >&2; exit 2; }
commit=$1
folder=$(readlink -m "$2")
repository=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../..

if [ ! -d "$folder" ]; then
  if ! git -C "$repository" cat-file -e "$commit^{commit}"; then
    echo "commit $commit: not in the history of this checkout; clone the repository in full, or run: git fetch --unshallow" >&2
    exit 1
  fi
  mkdir -p "$folder.partial"   # renamed when it is complete
  git -C "$repository" archive "$commit" | tar -x --no-same-permissions -C "$folder.partial"
  mv "$folder.partial" "$folder"
fi

cd "$folder"
export CCACHE_BASEDIR=$folder CCACHE_NOHASHDIR=1   # other checkouts find these objects again
without_precompiled=ON
if [[ $commit = 3ff90f7d* ]]; then without_precompiled=OFF; fi   # release 1.5.0 needs them
[ -f build/quick/build.ninja ] ||
  cmake --preset release -B build/quick -DCMAKE_CXX_FLAGS_RELWITHDEBINFO=-O0 -DCMAKE_DISABLE_PRECOMPILE_HEADERS=$without_precompiled
cmake --build build/quick --parallel "${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}" --target p2p_admin p2p_service_host ${3:+p2p_package}
if [ $# = 3 ] && ! compgen -G 'build/quick/packages/p2p-admin_*.deb' >/dev/null; then
  P2P_PACKAGE_VERSION=$3 packaging/build build/quick
fi
