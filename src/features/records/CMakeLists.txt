p2p_folder(records)
target_include_directories(p2p_records PUBLIC ${PROJECT_SOURCE_DIR}/services)   # <system/node_records.hpp>
if(BUILD_TESTING)
  target_link_libraries(p2p_records_test PRIVATE p2p_system)
endif()
