find_package(CLI11 REQUIRED)
find_package(ZLIB REQUIRED)
p2p_folder(cli)
target_link_libraries(p2p_cli PRIVATE CLI11::CLI11 fmt::fmt ZLIB::ZLIB)
if(BUILD_TESTING)
  target_link_libraries(p2p_cli_test PRIVATE p2p_system fmt::fmt)
  target_compile_definitions(p2p_cli_test PRIVATE P2P_GOLDEN_DIR="${PROJECT_SOURCE_DIR}/tests/cli/golden")
endif()

# The program. The built-in service is linked in; the SDK lies beside it, as drop-in services are compiled against it.
add_executable(p2p_admin main.cpp)
# The loader searches the libraries in this order, and most of the symbols that it looks up are those of libcrypto and libstdc++.
target_link_libraries(p2p_admin PRIVATE OpenSSL::Crypto)
if(P2P_RELEASE)
  include(CheckCXXSymbolExists)
  check_cxx_symbol_exists(DT_RELR elf.h P2P_HAS_RELR)   # glibc 2.36, so not in the portable build
  if(P2P_HAS_RELR)
    target_link_libraries(p2p_admin PRIVATE -l:libstdc++.so.6)
  endif()
endif()
target_link_libraries(p2p_admin PRIVATE p2p_cli p2p_system)
set_target_properties(p2p_admin PROPERTIES BUILD_RPATH "$ORIGIN")
file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/sdk)
file(CREATE_LINK ${PROJECT_SOURCE_DIR}/sdk/cpp/include ${CMAKE_BINARY_DIR}/sdk/include SYMBOLIC)
set(collections ${CMAKE_BINARY_DIR}/share/ansible/collections/ansible_collections/p2p_admin)
file(MAKE_DIRECTORY ${collections})
file(CREATE_LINK ${PROJECT_SOURCE_DIR}/sdk/ansible ${collections}/cluster SYMBOLIC)
# The linker keeps the first copy of an inline function that several folders have compiled. The hot folders come first, so
# that it is not the copy that was compiled for size.
if(P2P_RELEASE)
  foreach(folder ${P2P_HOT_FOLDERS})
    target_link_options(p2p_admin PRIVATE "LINKER:--whole-archive,$<TARGET_FILE:p2p_${folder}>,--no-whole-archive")
  endforeach()
  # Less to load at the start of every command.
  target_link_options(p2p_admin PRIVATE LINKER:--as-needed,--gc-sections)
  if(CMAKE_EXE_LINKER_FLAGS MATCHES "-fuse-ld=lld")
    set(order ${CMAKE_CURRENT_SOURCE_DIR}/function_order.txt)   # tools/order_functions.py explains it
    target_link_options(p2p_admin PRIVATE LINKER:--icf=safe,--symbol-ordering-file=${order},--no-warn-symbol-ordering)
    set_property(TARGET p2p_admin APPEND PROPERTY LINK_DEPENDS ${order})
  endif()
  if(P2P_HAS_RELR)
    target_link_options(p2p_admin PRIVATE LINKER:-z,pack-relative-relocs)
  endif()
endif()
