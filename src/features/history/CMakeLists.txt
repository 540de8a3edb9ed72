find_package(ZLIB REQUIRED)
p2p_folder(history)
target_include_directories(p2p_history PUBLIC ${PROJECT_SOURCE_DIR}/services)   # <system/machine_load.hpp>
target_link_libraries(p2p_history PRIVATE fmt::fmt ZLIB::ZLIB)
if(BUILD_TESTING)
  target_link_libraries(p2p_history_test PRIVATE p2p_system)
endif()
