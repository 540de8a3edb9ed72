p2p_folder(jobs)
target_include_directories(p2p_jobs PUBLIC ${PROJECT_SOURCE_DIR}/services)   # <system/node_jobs.hpp>
if(BUILD_TESTING)
  target_link_libraries(p2p_jobs_test PRIVATE p2p_system)
endif()
