p2p_folder(net
  HEADERS http_response_writer.hpp blocking_pool.hpp byte_buffer.hpp byte_stream.hpp child_process.hpp connect.hpp connection_limiter.hpp fd_watch.hpp
    host_port.hpp http_chunk_decoder.hpp http_copy.hpp http_fetch.hpp http_head.hpp http_head_rules.hpp http_limits.hpp
    http_request_reader.hpp http_relay.hpp http_server.hpp http_client_connection.hpp loop.hpp loop_thread.hpp signals.hpp systemd.hpp socket_owner.hpp port_holder.hpp
    known_header.hpp local_address.hpp local_login.hpp native.hpp server_clock.hpp stream_socket.hpp tls_context.hpp udp_socket.hpp one_shot_unix_listener.hpp unix_socket.hpp client_name.hpp
  SOURCES impl/chunk_extensions.cpp http_response_writer.cpp blocking_pool.cpp byte_stream.cpp child_process.cpp connect.cpp connection_limiter.cpp fd_watch.cpp host_port.cpp
    http_chunk_decoder.cpp http_fetch.cpp http_head.cpp http_head_rules.cpp http_request_reader.cpp http_relay.cpp http_server.cpp
    http_client_connection.cpp loop.cpp loop_thread.cpp signals.cpp systemd.cpp socket_owner.cpp impl/child_exec.cpp impl/head_grammar.cpp
    impl/http_responses.cpp impl/http_connection.cpp http_copy.cpp impl/http_server_context.cpp impl/http_output.cpp impl/http_lingering.cpp impl/http_stream.cpp
    impl/listener.cpp impl/poller.cpp port_holder.cpp udp_socket.cpp one_shot_unix_listener.cpp impl/proc_net.cpp local_address.cpp local_login.cpp tls_context.cpp
    impl/tls_session.cpp known_header.cpp server_clock.cpp unix_socket.cpp client_name.cpp
  TESTS http_response_writer_test.cpp blocking_pool_test.cpp byte_stream_test.cpp child_process_test.cpp fd_watch_test.cpp
    host_port_test.cpp http_chunk_decoder_test.cpp http_fetch_test.cpp http_head_rules_test.cpp http_limits_test.cpp http_request_reader_test.cpp
    http_relay_test.cpp http_server_test.cpp http_stream_test.cpp loop_test.cpp loop_thread_test.cpp
    shared_port_test.cpp socket_owner_test.cpp timer_queue_test.cpp udp_socket_test.cpp one_shot_unix_listener_test.cpp
    http_client_connection_test.cpp http_upgrade_test.cpp port_holder_test.cpp local_address_test.cpp local_login_test.cpp tls_context_test.cpp
    http_unix_socket_test.cpp known_header_test.cpp server_clock_test.cpp systemd_test.cpp)
target_compile_definitions(p2p_net PUBLIC BOOST_ASIO_NO_DEPRECATED)
target_link_libraries(p2p_net PUBLIC Boost::headers Threads::Threads PRIVATE fmt::fmt OpenSSL::SSL)
if(BUILD_TESTING)
  target_link_libraries(p2p_net_test PRIVATE OpenSSL::SSL)
endif()
