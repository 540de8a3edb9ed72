p2p_folder(state
  HEADERS audit_chain.hpp audit_files.hpp audit_heads.hpp audit_params.hpp
          audit_limits.hpp audit_log.hpp audit_reader.hpp audit_record.hpp audit_resume.hpp audit_store.hpp audit_writer.hpp
          cluster_keys.hpp denial_aggregator.hpp file_io.hpp joined_cluster.hpp network_files.hpp
          node_id.hpp ownership.hpp running_node.hpp saved_start.hpp service_data.hpp state_dir.hpp machine_traits.hpp
  SOURCES audit_chain.cpp audit_files.cpp audit_heads.cpp audit_params.cpp
          audit_limits.cpp audit_log.cpp audit_reader.cpp audit_record.cpp audit_resume.cpp audit_store.cpp audit_writer.cpp
          cluster_keys.cpp denial_aggregator.cpp joined_cluster.cpp network_files.cpp
          node_id.cpp ownership.cpp running_node.cpp saved_start.cpp service_data.cpp state_dir.cpp write_together.cpp
          machine_traits.cpp
  TESTS audit_kill_test.cpp audit_limits_test.cpp audit_log_test.cpp audit_reader_test.cpp audit_record_test.cpp audit_resume_test.cpp audit_chain_test.cpp
        cluster_keys_test.cpp denial_aggregator_test.cpp joined_cluster_test.cpp
        network_files_test.cpp node_id_test.cpp running_node_test.cpp saved_start_test.cpp service_data_test.cpp state_dir_test.cpp
        audit_heads_test.cpp audit_rotation_test.cpp write_together_test.cpp machine_traits_test.cpp)
find_package(ZLIB REQUIRED)
target_link_libraries(p2p_state PUBLIC Threads::Threads PRIVATE ZLIB::ZLIB)
if(BUILD_TESTING)
  target_link_libraries(p2p_state_test PRIVATE ZLIB::ZLIB)
endif()
