find_package(SQLite3 REQUIRED)
find_package(ZLIB REQUIRED)
p2p_folder(database)
target_include_directories(p2p_database SYSTEM PUBLIC ${SQLite3_INCLUDE_DIRS})
target_link_libraries(p2p_database PUBLIC Threads::Threads PRIVATE ZLIB::ZLIB)
if(P2P_PORTABLE)   # other builds load it on first use
  target_link_libraries(p2p_database PRIVATE SQLite::SQLite3)
endif()
