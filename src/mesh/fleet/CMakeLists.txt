p2p_folder(fleet)
