p2p_folder(files)
