# What the packages say of themselves. Read by cpack; ./run package gives the version.
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENTS_GROUPING ONE_PER_GROUP)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_PRIORITY optional)
set(CPACK_STRIP_FILES ON)

set(CPACK_DEBIAN_P2P-ADMIN_PACKAGE_NAME p2p-admin)
set(CPACK_DEBIAN_P2P-ADMIN_PACKAGE_SECTION admin)
set(CPACK_DEBIAN_P2P-ADMIN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS_PRIVATE_DIRS ${CPACK_P2P_LIBRARIES})
# dpkg-shlibdeps sees neither libarchive and SQLite, which are loaded on first use, nor that packed relocations need glibc 2.36.
set(CPACK_DEBIAN_P2P-ADMIN_PACKAGE_DEPENDS "adduser, libarchive13, libc6 (>= 2.36), libcurl4, libsqlite3-0, python3 (>= 3.11), tzdata")
# For services with a requirements.txt, for logins in the Python client, for webhooks and for single sign-on. A node needs none
# of them, so a machine without a mirror can upgrade.
set(CPACK_DEBIAN_P2P-ADMIN_PACKAGE_RECOMMENDS "python3-venv, python3-cryptography, ca-certificates, libcjose0")
set(CPACK_DEBIAN_P2P-ADMIN_PACKAGE_SUGGESTS "p2p-admin-dev, curl, etcd-server, libpam-systemd, nodejs, redis-server, restic")
set(CPACK_DEBIAN_P2P-ADMIN_DESCRIPTION "commands and remote calls on a fleet of machines
One program runs on every machine. It finds the others, runs the services that
are dropped into a folder, and makes their methods callable from everywhere:
over HTTP, from the command line, and from other services.

Services in Python need nothing else. To write services in C++, install
p2p-admin-dev too.")
set(control ${CPACK_P2P_TEXTS}/control)
set(CPACK_DEBIAN_P2P-ADMIN_PACKAGE_CONTROL_EXTRA
  "${control}/preinst;${control}/postinst;${control}/prerm;${control}/postrm;${control}/conffiles")
set(CPACK_DEBIAN_P2P-ADMIN_PACKAGE_CONTROL_STRICT_PERMISSION ON)

set(CPACK_DEBIAN_P2P-ADMIN-DEV_PACKAGE_NAME p2p-admin-dev)
set(CPACK_DEBIAN_P2P-ADMIN-DEV_PACKAGE_SECTION devel)
set(CPACK_DEBIAN_P2P-ADMIN-DEV_PACKAGE_ARCHITECTURE all)
set(CPACK_DEBIAN_P2P-ADMIN-DEV_PACKAGE_DEPENDS "p2p-admin (= ${CPACK_PACKAGE_VERSION}), clang-19, lld-19")
set(CPACK_DEBIAN_P2P-ADMIN-DEV_DESCRIPTION "services in C++ for p2p_admin
The headers and the compiler with which a node compiles services in C++, and
a CMake package for services that have a build of their own.")
