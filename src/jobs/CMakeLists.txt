p2p_folder(jobs
  HEADERS job.hpp job_feed.hpp job_files.hpp job_log.hpp job_output_rows.hpp job_reading.hpp job_request.hpp job_run.hpp jobs.hpp
    remote_command.hpp
  SOURCES job.cpp job_feed.cpp job_files.cpp job_log.cpp job_output_rows.cpp job_reading.cpp job_request.cpp job_run.cpp jobs.cpp
    remote_command.cpp
  TESTS job_test.cpp job_log_test.cpp job_reading_test.cpp jobs_test.cpp remote_command_test.cpp)
target_include_directories(p2p_jobs PUBLIC ${PROJECT_SOURCE_DIR}/services)   # <system/node_jobs.hpp>
