p2p_folder(model)
