#include <array>

#include "codec.hpp"

// NOLINTNEXTLINE(readability-identifier-naming,bugprone-reserved-identifier): Python derives this name from the module's
PyMODINIT_FUNC PyInit__p2p_codec() {
  static std::array<PyMethodDef, 3> functions{{{"encode", p2p::codec::encode, METH_VARARGS, nullptr},
                                               {"decode", p2p::codec::decode, METH_O, nullptr},
                                               {}}};
  static PyModuleDef module{
      PyModuleDef_HEAD_INIT, "_p2p_codec", nullptr, -1, functions.data(), nullptr, nullptr, nullptr, nullptr};
  return PyModule_Create(&module);
}
