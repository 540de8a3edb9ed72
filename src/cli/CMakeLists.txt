find_package(CLI11 REQUIRED)
find_package(LibArchive REQUIRED)
find_package(ZLIB REQUIRED)
p2p_folder(cli)
target_link_libraries(p2p_cli PRIVATE CLI11::CLI11 fmt::fmt LibArchive::LibArchive ZLIB::ZLIB)
if(BUILD_TESTING)
  target_link_libraries(p2p_cli_test PRIVATE p2p_system fmt::fmt)
  target_compile_definitions(p2p_cli_test PRIVATE P2P_GOLDEN_DIR="${PROJECT_SOURCE_DIR}/tests/cli/golden")
endif()

# The program. The built-in service is linked in; the SDK lies beside it, as drop-in services are compiled against it.
add_executable(p2p_admin main.cpp)
target_link_libraries(p2p_admin PRIVATE p2p_cli p2p_system)
set_target_properties(p2p_admin PROPERTIES BUILD_RPATH "$ORIGIN" INSTALL_RPATH "$ORIGIN/../lib/p2p_admin")
file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/sdk)
file(CREATE_LINK ${PROJECT_SOURCE_DIR}/sdk/cpp/include ${CMAKE_BINARY_DIR}/sdk/include SYMBOLIC)
file(CREATE_LINK ${PROJECT_SOURCE_DIR}/sdk/python ${CMAKE_BINARY_DIR}/sdk/python SYMBOLIC)
# The linker keeps the first copy of an inline function that several folders have compiled. The hot folders come first, so
# that it is not the copy that was compiled for size.
if(P2P_RELEASE)
  foreach(folder ${P2P_HOT_FOLDERS})
    target_link_options(p2p_admin PRIVATE "LINKER:--whole-archive,$<TARGET_FILE:p2p_${folder}>,--no-whole-archive")
  endforeach()
endif()
