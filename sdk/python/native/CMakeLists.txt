# The folder that a node puts on the path of its Python services: the SDK, and beside it the native codec.
set(folder ${CMAKE_BINARY_DIR}/sdk/python)
if(IS_SYMLINK ${folder})   # in a tree of an earlier version
  file(REMOVE ${folder})
endif()
file(MAKE_DIRECTORY ${folder})
file(CREATE_LINK ${PROJECT_SOURCE_DIR}/sdk/python/service_framework ${folder}/service_framework SYMBOLIC)
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")   # the system's Python could not load this build
  return()
endif()

find_package(PkgConfig REQUIRED)
pkg_check_modules(PYTHON_HEADERS REQUIRED python3)
add_library(p2p_codec MODULE decode.cpp encode.cpp module.cpp)
target_include_directories(p2p_codec SYSTEM PRIVATE ${PYTHON_HEADERS_INCLUDE_DIRS})
# Python 3.9 loads it too: it has PyUnicode_AsUTF8AndSize, which 3.10 added to the stable ABI.
target_compile_definitions(p2p_codec PRIVATE Py_LIMITED_API=0x030A0000 NDEBUG)
target_compile_options(p2p_codec PRIVATE -fno-plt $<TARGET_PROPERTY:p2p_options,INTERFACE_COMPILE_OPTIONS>)
target_link_libraries(p2p_codec PRIVATE simdjson::simdjson fmt::fmt-header-only)
set_target_properties(p2p_codec PROPERTIES OUTPUT_NAME _p2p_codec PREFIX "" SUFFIX .abi3.so LIBRARY_OUTPUT_DIRECTORY ${folder}
  CXX_VISIBILITY_PRESET hidden)
if(P2P_PORTABLE)   # its copy of the C++ library must not mix with one that another module loads
  target_link_options(p2p_codec PRIVATE LINKER:--exclude-libs,ALL)
endif()
add_dependencies(p2p_admin p2p_codec)
