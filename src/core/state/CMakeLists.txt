p2p_folder(state)
target_link_libraries(p2p_state PUBLIC Threads::Threads)
