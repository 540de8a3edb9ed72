# p2p_embed_assets(<target> <symbol> FILES...)
#
# Gives <target> files as a browser gets them, compressed, as
#
#     namespace p2p { extern const EmbeddedFile <symbol>[]; }     // see src/api/service_layer/pages/page_files.hpp
#
# in the order of FILES; the last row is empty. The assembler includes the bytes (.incbin), so the compiler reads none.
# A changed file is compressed anew.
enable_language(ASM)
find_program(GZIP gzip REQUIRED)
mark_as_advanced(GZIP)

function(p2p_embed_assets target symbol)
  set(folder ${CMAKE_CURRENT_BINARY_DIR}/${symbol})
  file(MAKE_DIRECTORY ${folder})
  set(bytes "    .section .note.GNU-stack,\"\",%progbits\n    .section .rodata\n")
  set(names "")
  set(rows "")
  set(compressed "")
  foreach(path ${ARGN})
    cmake_path(GET path FILENAME name)
    string(MAKE_C_IDENTIFIER "p2p_${symbol}_${name}" label)
    set(output ${folder}/${name}.gz)
    add_custom_command(OUTPUT ${output} COMMAND ${GZIP} -9nc ${path} > ${output} DEPENDS ${path} VERBATIM)
    list(APPEND compressed ${output})
    file(SHA256 ${path} digest)
    string(SUBSTRING ${digest} 0 16 digest)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${path})
    string(APPEND bytes "    .globl ${label}, ${label}_end\n${label}:\n    .incbin \"${output}\"\n${label}_end:\n")
    string(APPEND names "extern \"C\" const char ${label}[], ${label}_end[];\n")
    string(APPEND rows "    {\"${name}\", \"\\\"${digest}\\\"\", ${label}, ${label}_end},\n")
  endforeach()
  string(CONCAT table "#include \"service_layer/pages/page_files.hpp\"\n\n${names}\nnamespace p2p {\n"
                      "extern const EmbeddedFile ${symbol}[];\n"
                      "const EmbeddedFile ${symbol}[] = {\n${rows}    {},\n};\n}  // namespace p2p\n")
  file(CONFIGURE OUTPUT ${folder}.S CONTENT "@bytes@" @ONLY)
  file(CONFIGURE OUTPUT ${folder}.cpp CONTENT "@table@" @ONLY)
  set_source_files_properties(${folder}.S PROPERTIES LANGUAGE ASM OBJECT_DEPENDS "${compressed}")
  target_sources(${target} PRIVATE ${folder}.S ${folder}.cpp)
endfunction()
