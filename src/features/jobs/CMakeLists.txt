p2p_folder(jobs)
target_include_directories(p2p_jobs PUBLIC ${PROJECT_SOURCE_DIR}/services)   # <system/node_jobs.hpp>
if(BUILD_TESTING)
  target_link_libraries(p2p_jobs_test PRIVATE p2p_system)
endif()
if(BUILD_TESTING)
  target_compile_definitions(p2p_jobs_test PRIVATE P2P_SAVED_JOBS="${PROJECT_SOURCE_DIR}/tests/releases/jobs_of_1.2.0.jsonl")
endif()
p2p_embed_text(p2p_jobs restart_check_script ${CMAKE_CURRENT_SOURCE_DIR}/restart_check.sh)
