# ansible-galaxy installs only what is inside a collection, so the client is a collection too. 'git+URL#sdk' installs both.
# p2p_admin.cluster does not declare it as a dependency, because ansible-galaxy would then look for the name on a public server.
namespace: p2p_admin
name: client
version: 1.3.0
description: The Python client that the collection p2p_admin.cluster uses
readme: README.md
authors:
  - The p2p_admin authors
license:
  - Apache-2.0
build_ignore:
  - tests
  - build_backend.py
  - pyproject.toml
