p2p_folder(facts)
target_link_libraries(p2p_facts PRIVATE fmt::fmt)
target_include_directories(p2p_facts PUBLIC ${PROJECT_SOURCE_DIR}/services)   # <system/mounts.hpp>
if(BUILD_TESTING)
  target_link_libraries(p2p_facts_test PRIVATE p2p_system)
endif()
