find_package(LibArchive REQUIRED)
find_package(ZLIB REQUIRED)
p2p_folder(archive)
target_include_directories(p2p_archive SYSTEM PUBLIC ${LibArchive_INCLUDE_DIRS})
target_link_libraries(p2p_archive PRIVATE ZLIB::ZLIB)
if(P2P_PORTABLE)   # other builds load it on first use
  target_link_libraries(p2p_archive PRIVATE LibArchive::LibArchive)
endif()
