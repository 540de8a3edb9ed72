p2p_folder(node)
target_include_directories(p2p_node PUBLIC ${PROJECT_SOURCE_DIR}/services)   # <system/node_records.hpp>
set(P2P_COMMIT "" CACHE STRING "The commit that is built, for `p2p_admin version` and p2p_build_info")
set(build "")
if(P2P_QUICK)
  set(build quick)
elseif(CMAKE_BUILD_TYPE STREQUAL Debug)
  set(build debug)
endif()
set_source_files_properties(version.cpp PROPERTIES COMPILE_DEFINITIONS "P2P_COMMIT=\"${P2P_COMMIT}\";P2P_BUILD=\"${build}\"")
if(BUILD_TESTING)
  target_link_libraries(p2p_node_test PRIVATE p2p_system)
  target_compile_definitions(p2p_node_test PRIVATE P2P_API_GUIDE="${PROJECT_SOURCE_DIR}/docs/reference/http-api.md")   # its table of routes is compared with ours
endif()
