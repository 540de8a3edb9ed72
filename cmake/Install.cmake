# `cmake --install build/release --prefix DIR`: the program with all that it reads, under any prefix. The same files, and
# those of packaging/, make the Debian packages p2p-admin and p2p-admin-dev (`./run package`).
#
#   bin/                     p2p_admin, p2p_as_root
#   libexec/p2p_admin/       the helper programs. SELinux labels files as executables here, but not in lib/.
#   lib/p2p_admin/           what the program loads: libp2psdk.so, python/, node/; and a link to each helper program
#   lib/python3/dist-packages/  the Python client, where Debian's python3 finds it if the prefix is /usr
#   include/p2p_admin/       the SDK for C++: component p2p-admin-dev, like the next
#   lib/cmake/p2p/           find_package(p2p)
#   share/                   man pages and completions, made from the program's own texts
#   share/ansible/collections/  the Ansible collection p2p_admin.cluster
#   share/p2p_admin/monitoring/  a dashboard for Grafana, alerts for Prometheus
#   share/p2p_admin/services/  the services `relay`, `cert_scan` and `cert_alerts`, ready to deploy
#
# src/programs/cli/settings/environment.cpp finds these places from the program's own.
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  return()
endif()
set(private lib/p2p_admin)
set(helpers libexec/p2p_admin)
set(sdk ${PROJECT_SOURCE_DIR}/sdk)
set(packaging ${PROJECT_SOURCE_DIR}/packaging)
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME p2p-admin)

set(texts ${PROJECT_BINARY_DIR}/packaging)
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
add_custom_command(OUTPUT ${texts}/made
  COMMAND ${Python3_EXECUTABLE} ${PROJECT_SOURCE_DIR}/tools/package_texts.py $<TARGET_FILE:p2p_admin> $<TARGET_FILE:p2p_as_root> ${texts}
  COMMAND ${CMAKE_COMMAND} -E touch ${texts}/made
  DEPENDS p2p_admin p2p_as_root ${PROJECT_SOURCE_DIR}/tools/package_texts.py
  COMMENT "Writing man pages and completions" VERBATIM)
add_custom_target(p2p_package ALL DEPENDS ${texts}/made)   # all that is installed
add_dependencies(p2p_package p2p_admin p2p_service_host p2psdk)

# Installs a program or library, with this RUNPATH. Left to itself, CMake reserves room for it by appending colons to the
# RUNPATH in the build tree, and the loader takes an empty entry for the current folder. Here the room is reserved with
# trailing slashes, which the loader ignores.
function(p2p_install_binary target destination runpath)
  set_target_properties(${target} PROPERTIES BUILD_WITH_INSTALL_RPATH ON INSTALL_RPATH_USE_LINK_PATH ON)
  if(runpath)
    string(REGEX REPLACE "." "/" room "${runpath}")
    set_target_properties(${target} PROPERTIES INSTALL_RPATH "$ORIGIN;${PROJECT_BINARY_DIR}${room}")
  endif()
  install(TARGETS ${target} DESTINATION ${destination} ${ARGN})
  if(NOT CMAKE_SKIP_RPATH AND NOT CMAKE_SKIP_INSTALL_RPATH)
    set(file "\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${destination}/$<TARGET_FILE_NAME:${target}>")
    install(CODE "file(RPATH_SET FILE \"${file}\" NEW_RPATH \"${runpath}\")")
  endif()
endfunction()

# Links lib/p2p_admin/PATH, where releases up to 1.4.0 have a helper program, to libexec/p2p_admin/NAME. People's scripts use
# that path, and so does a node of such a release until the upgrade restarts it. Further arguments are passed to `install`.
function(p2p_install_link path name)
  get_filename_component(folder ${private}/${path} DIRECTORY)
  file(RELATIVE_PATH target /${folder} /${helpers}/${name})
  file(MAKE_DIRECTORY ${texts}/links/${folder})
  file(CREATE_LINK ${target} ${texts}/links/${private}/${path} SYMBOLIC)
  install(FILES ${texts}/links/${private}/${path} DESTINATION ${folder} ${ARGN})
endfunction()

# Debug information is most of the size, and names the files of the build.
install(CODE "set(CMAKE_INSTALL_DO_STRIP ON)")
install(CODE "set(CMAKE_INSTALL_DO_STRIP ON)" COMPONENT p2p-admin-dev)
p2p_install_binary(p2p_admin bin "$ORIGIN/../${private}")
p2p_install_binary(p2p_as_root bin "")
p2p_install_binary(p2p_launch ${helpers} "")
p2p_install_binary(p2p_service_host ${helpers} "$ORIGIN/../../${private}")
# A user cannot trace a program that it cannot read, so a service cannot take over a runner while that starts.
p2p_install_binary(p2p_runner_program ${helpers} "$ORIGIN/../../${private}"
  PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_EXECUTE WORLD_EXECUTE)
foreach(program p2p_launch p2p_service_host p2p_runner)
  p2p_install_link(${program} ${program})
endforeach()
p2p_install_binary(p2psdk ${private} "")
p2p_install_binary(p2p_codec ${private}/python "")
install(DIRECTORY ${sdk}/python/service_framework DESTINATION ${private}/python PATTERN __pycache__ EXCLUDE)
install(DIRECTORY ${sdk}/node/dist DESTINATION ${private}/node)
install(FILES ${sdk}/node/package.json DESTINATION ${private}/node)
install(DIRECTORY ${sdk}/client/p2p_client DESTINATION lib/python3/dist-packages PATTERN __pycache__ EXCLUDE)
install(DIRECTORY ${sdk}/ansible/ DESTINATION share/ansible/collections/ansible_collections/p2p_admin/cluster
  PATTERN __pycache__ EXCLUDE PATTERN tests EXCLUDE)
install(DIRECTORY ${texts}/share DESTINATION .)
install(DIRECTORY ${packaging}/monitoring DESTINATION share/p2p_admin)
install(DIRECTORY ${packaging}/relay DESTINATION share/p2p_admin/services)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/services/examples/cert_scan ${PROJECT_SOURCE_DIR}/services/examples/cert_alerts
  DESTINATION share/p2p_admin/services PATTERN __pycache__ EXCLUDE PATTERN test* EXCLUDE PATTERN README.md EXCLUDE)

install(DIRECTORY ${sdk}/cpp/include/ DESTINATION include/p2p_admin COMPONENT p2p-admin-dev)
include(CMakePackageConfigHelpers)
write_basic_package_version_file(${texts}/p2pConfigVersion.cmake COMPATIBILITY AnyNewerVersion ARCH_INDEPENDENT)
install(FILES ${sdk}/cpp/cmake/p2pConfig.cmake ${sdk}/cpp/cmake/P2PService.cmake ${sdk}/cpp/cmake/service.map
  ${texts}/p2pConfigVersion.cmake DESTINATION lib/cmake/p2p COMPONENT p2p-admin-dev)

include(${packaging}/Debian.cmake)
