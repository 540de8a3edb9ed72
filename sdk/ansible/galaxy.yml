namespace: p2p_admin
name: cluster
version: 2.0.0
description: Runs playbooks through a p2p_admin cluster, and uses its machines as the inventory
readme: README.md
authors:
  - The p2p_admin authors
license:
  - Apache-2.0
build_ignore:
  - tests
