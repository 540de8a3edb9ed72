p2p_folder(control)
target_include_directories(p2p_control PRIVATE ${PROJECT_SOURCE_DIR}/services)   # <system/service_reports.hpp>
if(BUILD_TESTING)
  target_link_libraries(p2p_control_test PRIVATE p2p_system)
endif()
