p2p_folder(data_archive)
target_link_libraries(p2p_data_archive PRIVATE fmt::fmt)
