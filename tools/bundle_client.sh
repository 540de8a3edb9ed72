#!/usr/bin/env bash
# Copies the Python client from sdk/client into the Ansible collection. Run it after each change of the client; a test compares both.
# The copy is committed, because ansible-galaxy installs from a git URL only the regular files inside the collection.
set -euo pipefail
cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../sdk"
bundle=ansible/plugins/plugin_utils/p2p_client
rm -rf "$bundle"
mkdir "$bundle"
cp client/p2p_client/*.py "$bundle"
