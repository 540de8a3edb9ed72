# The Debian packages, by CPack: p2p-admin and p2p-admin-dev. `./run package` calls it with the version.
#
# What only a system has is in the component `system`, which `cmake --install` leaves out.
set(system COMPONENT system EXCLUDE_FROM_ALL)
install(FILES ${packaging}/p2p-admin@.service ${packaging}/p2p-admin-root.socket ${packaging}/p2p-admin-root@.service
  ${packaging}/p2p-admin-disks.socket ${packaging}/p2p-admin-disks@.service ${packaging}/p2p-admin-user@.service
  ${packaging}/p2p-admin-launch.socket ${packaging}/p2p-admin-launch@.service ${packaging}/p2p-admin-end-programs.service
  ${packaging}/p2p-admin-prometheus.service ${packaging}/p2p-admin-prometheus.timer
  ${packaging}/p2p-admin-nginx.path ${packaging}/p2p-admin-nginx.service
  DESTINATION lib/systemd/system ${system})
foreach(script reload reload-nginx activate end-programs)
  install(PROGRAMS ${packaging}/${script} DESTINATION ${helpers} ${system})
  p2p_install_link(${script} ${script} ${system})
endforeach()
foreach(program upgrade patch prometheus)
  install(DIRECTORY ${packaging}/${program} DESTINATION ${private} ${system} PATTERN __pycache__ EXCLUDE)
  install(PROGRAMS ${packaging}/start-python DESTINATION ${helpers} RENAME ${program} ${system})
  p2p_install_link(${program}/start ${program} ${system})
endforeach()
# No conffile: `setup` edits it, so dpkg would ask about it whenever the template changes. postinst copies it.
install(FILES ${packaging}/config.toml DESTINATION share/p2p_admin ${system})
install(PROGRAMS ${packaging}/runbooks/mail.sh ${packaging}/runbooks/restic.sh DESTINATION share/p2p_admin/runbooks ${system})
install(FILES ${packaging}/needrestart.conf DESTINATION /etc/needrestart/conf.d RENAME p2p-admin.conf ${system})
install(DIRECTORY DESTINATION /etc/p2p_admin/services ${system})
foreach(package p2p-admin p2p-admin-dev)
  set(place COMPONENT ${package} EXCLUDE_FROM_ALL)
  if(package STREQUAL p2p-admin)
    set(place ${system})
  endif()
  install(FILES ${packaging}/copyright DESTINATION share/doc/${package} ${place})
  # packaging/build writes it. The archive and the rpm do without, and may be built first.
  install(FILES ${texts}/changelog.gz DESTINATION share/doc/${package} OPTIONAL ${place})
endforeach()

# The node refuses a state directory of a newer format; the package refuses to replace the program that can read it.
file(STRINGS ${PROJECT_SOURCE_DIR}/src/core/state/cluster_keys.cpp line REGEX "^constexpr std::int64_t format = ")
string(REGEX MATCH "newest_format = ([0-9]+)" line "${line}")
set(P2P_STATE_FORMAT ${CMAKE_MATCH_1})
configure_file(${packaging}/preinst.in ${texts}/control/preinst @ONLY)
foreach(script postinst prerm postrm)
  configure_file(${packaging}/${script} ${texts}/control/${script} COPYONLY)
endforeach()
file(WRITE ${texts}/control/conffiles "/etc/needrestart/conf.d/p2p-admin.conf\n")

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME p2p-admin)
set(CPACK_PACKAGE_DIRECTORY ${PROJECT_BINARY_DIR}/packages)
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_INSTALL_DEFAULT_DIRECTORY_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
set(CPACK_PROJECT_CONFIG_FILE ${packaging}/packages.cmake)   # read by cpack, when the version is known
set(CPACK_P2P_TEXTS ${texts})
set(CPACK_P2P_LIBRARIES ${PROJECT_BINARY_DIR})
set(CPACK_COMPONENTS_ALL p2p-admin system p2p-admin-dev)
include(CPack)
cpack_add_component_group(p2p-admin)
cpack_add_component_group(p2p-admin-dev)
cpack_add_component(p2p-admin GROUP p2p-admin)
cpack_add_component(system GROUP p2p-admin)
cpack_add_component(p2p-admin-dev GROUP p2p-admin-dev)
