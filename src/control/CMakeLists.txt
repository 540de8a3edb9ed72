p2p_folder(control)
