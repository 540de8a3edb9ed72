# What reads and writes JSON text: the libraries, and P2P_JSON_SOURCES, the files of src/core/base that the SDK compiles too.
find_package(fmt REQUIRED)
find_package(simdjson REQUIRED)   # with a version, its package would accept only that minor version
if(simdjson_VERSION VERSION_LESS 3)
  message(FATAL_ERROR "simdjson ${simdjson_VERSION} is too old; install version 3 or later")
endif()
# In these versions (Ubuntu 24.04 has 3.6.4), a class template for printing JSON calls three members that it does not have,
# which clang 19 rejects. Nothing here uses that template, so the calls are redirected to members that exist.
if(simdjson_VERSION VERSION_GREATER_EQUAL 3.2 AND simdjson_VERSION VERSION_LESS 3.10)
  target_compile_definitions(simdjson::simdjson INTERFACE
    print_newline=call_print_newline print_indents=call_print_indents print_space=call_print_space)
endif()
find_package(Boost 1.81 REQUIRED COMPONENTS json)

set(P2P_JSON_SOURCES json/json.cpp json/json_assembler.cpp json/json_builder.cpp json/json_index.cpp json/json_reader.cpp
  json/json_repeated_keys.cpp json/json_write.cpp memory/memory_budget.cpp memory/returned_memory.cpp text/utf8.cpp)
list(TRANSFORM P2P_JSON_SOURCES PREPEND ${p2p_admin_SOURCE_DIR}/src/core/base/)
